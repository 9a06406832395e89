#pragma once

#include <string_view>

#include "server/metadata/tenants/keyspace.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::tenants {

// Is like RangeReader, but walks from the range's last key to its first. Each key takes O(log n).
// REQUIRES: CanReadAt(keyspace, place).
class ReverseRangeReader {
 public:
  // Starts below the key `before`, or at the range's last key if that is empty.
  ReverseRangeReader(const Keyspace& keyspace, const KeyRange& range, Place place,
                     std::string_view before = {})
      : keyspace_(keyspace), range_(range), place_(place), key_(before) {}

  // Moves to the next lower key that is live or was deleted within the history. Returns false at
  // the end.
  bool Next();
  std::string_view key() const { return key_; }
  // Returns the version that the key had at the place, or null if it had none.
  const KeyVersion* version() const { return version_; }
  // Returns the work so far.
  Work work() const { return work_; }

 private:
  const Keyspace& keyspace_;
  const KeyRange range_;
  const Place place_;
  std::string_view key_;
  const KeyVersion* version_ = nullptr;
  Work work_;
};

}  // namespace kvorum::tenants
