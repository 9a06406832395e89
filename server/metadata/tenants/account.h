#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "server/metadata/tenants/work.h"

namespace kvorum::tenants {

struct Traffic {
  int64_t calls = 0;
  int64_t received_bytes = 0;
  int64_t sent_bytes = 0;
  Work work = {};

  Traffic& operator+=(const Traffic& other);
};

// Returns the first two parts of a path, such as "/registry/pods/". It is empty without a slash.
std::string_view TrafficPrefixOf(std::string_view key);

// Adds up traffic by name in bounded space (Metwally et al., "Space-Saving"). A name with more than
// 1 / kCapacity of the work is always listed, but its sums omit what came before an eviction.
class HeavyHitters {
 public:
  static constexpr size_t kCapacity = 32;

  struct Entry {
    Traffic traffic;
    Work rank;  // its work, and the rank of the entry that it has replaced
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  void Add(std::string_view name, const Traffic& traffic);
  const Entries& entries() const { return entries_; }

 private:
  Entries entries_;
};

}  // namespace kvorum::tenants
