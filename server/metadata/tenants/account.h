#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "server/metadata/tenants/tenants_image.h"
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

// The traffic and work that one tenant has caused, and its costliest sources. Plain value.
struct Account {
  // A part is empty if it is unknown, as for the work that the leader starts itself.
  struct Source {
    std::string_view user = {};
    std::string_view address = {};
    std::string_view prefix = {};
  };

  void Charge(const Source& source, const Traffic& traffic);
  Account& operator+=(const Account& other);

  Traffic total;
  HeavyHitters users;
  HeavyHitters addresses;
  HeavyHitters prefixes;
};

// Each loop charges its own, because it takes no lock. It has no idle tenants.
using Accounts = std::map<TenantId, Account>;

}  // namespace kvorum::tenants
