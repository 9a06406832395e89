#pragma once

#include <cstdint>
#include <deque>
#include <utility>

#include "server/metadata/tenants/keyspace.h"

namespace kvorum::etcd {

// Measures the values that only an older copy of a keyspace keeps in memory, because the tenant has
// replaced them and its history has dropped them. Owned by the call that holds the copy.
class HeldValues {
 public:
  explicit HeldValues(const tenants::Keyspace& copy);

  // Follows a bounded number of the changes in `current`, and returns the memory of those values.
  // If the history has dropped changes that were not followed, all values of the copy count.
  int64_t Measure(const tenants::Keyspace& current);

 private:
  const tenants::Revision revision_;  // of the copy
  const int64_t total_;               // the memory of all its keys
  tenants::Place next_;               // the first change that was not followed
  // The replaced values that the history still has, by the last revision that replaced them.
  std::deque<std::pair<tenants::Revision, int64_t>> in_history_;
  int64_t held_ = 0;
};

}  // namespace kvorum::etcd
