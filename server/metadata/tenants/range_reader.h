#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "server/metadata/tenants/keyspace.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::tenants {

// Returns true if `keyspace` still has the changes that a read at `place` needs.
inline bool CanReadAt(const Keyspace& keyspace, Place place) {
  return place.revision >= keyspace.trimmed();
}

// Walks a range in key order, as it was at a place. It borrows the keyspace and the range.
// REQUIRES: CanReadAt(keyspace, place).
class RangeReader {
 public:
  // Starts after the key `after`, or at the range's first key if that is empty.
  RangeReader(const Keyspace& keyspace, const KeyRange& range, Place place,
              std::string_view after = {});

  // Moves to the next key that is live or was deleted within the history. Returns false at the end.
  bool Next();
  std::string_view key() const { return key_; }
  // Returns the version that the key had at the place, or null if it had none.
  const KeyVersion* version() const { return version_; }
  // Returns the place of the key's first change at or after the place, if it has one.
  std::optional<Place> next_change() const { return next_change_; }
  // Returns the work so far.
  Work work() const { return work_; }

 private:
  const Keyspace& keyspace_;
  const KeyRange range_;
  const Place place_;
  Keyspace::Keys::const_iterator live_;
  Keyspace::Landmarks::const_iterator landmark_;
  std::string_view key_;
  const KeyVersion* version_ = nullptr;
  std::optional<Place> next_change_;
  Work work_;
};

}  // namespace kvorum::tenants
