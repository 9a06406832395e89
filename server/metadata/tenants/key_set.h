#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "server/metadata/tenants/key_version.h"

namespace kvorum::tenants {

struct Lease;

// The range of all keys. No key is empty.
inline constexpr KeyRange kAllKeys = {{"\0", 1}, {"\0", 1}};

// A union of key ranges, such as the keys that a user may read.
class KeySet {
 public:
  // REQUIRES: `range` is not empty.
  void Add(const KeyRange& range);

  size_t range_count() const { return ends_.size(); }
  bool has_all_keys() const { return Covers(kAllKeys); }
  // As in etcd, an empty range is covered if its first key is.
  bool Covers(const KeyRange& range) const;
  bool Covers(const KeySet& other) const;
  // Searches the lease's keys once for each range of this set that has some of them.
  bool CoversKeysOf(const Lease& lease) const;

 private:
  // Returns the end of the range that contains `key`, or null if there is none.
  const std::string* FindEnd(std::string_view key) const;

  // The end of each range by its start. Ranges do not touch, and an empty end means no bound.
  std::map<std::string, std::string, std::less<>> ends_;
};

}  // namespace kvorum::tenants
