#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <utility>

#include "server/base/mutex.h"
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

// Limits the values that the downloads of snapshots hold on a member. Owned by SharedContext;
// thread-safe.
class Downloads {
 public:
  // Returns the number of a new download.
  uint64_t Begin() EXCLUDES_LOCK(mutex_);
  // Records the result of HeldValues::Measure. Returns false if the download must end, because it
  // and the newer ones hold more than `spare_memory`. So the oldest downloads end first.
  bool MayHold(uint64_t download, int64_t memory, int64_t spare_memory) EXCLUDES_LOCK(mutex_);
  void End(uint64_t download) EXCLUDES_LOCK(mutex_);

 private:
  Mutex mutex_;
  std::map<uint64_t, int64_t> held_ GUARDED_BY(mutex_);  // by number
  uint64_t last_number_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::etcd
