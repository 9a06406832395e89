#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "kvorum/v1/diagnosis.pb.h"
#include "server/base/time.h"
#include "server/metadata/tenants/tenants_image.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::etcd {

struct Traffic {
  int64_t calls = 0;
  int64_t received_bytes = 0;
  int64_t sent_bytes = 0;
  tenants::Work work = {};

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
    tenants::Work rank;  // its work, and the rank of the entry that it has replaced
  };
  using Entries = std::map<std::string, Entry, std::less<>>;

  void Add(std::string_view name, const Traffic& traffic);
  const Entries& entries() const { return entries_; }

 private:
  Entries entries_;
};

// Measures the tenants' traffic of the last 5 to 10 seconds. Owned by Context; etcd loop only.
class TrafficMeter {
 public:
  static constexpr Duration kWindow = std::chrono::seconds(5);

  struct Source {
    std::string_view user;
    std::string_view address;
    std::string_view prefix;
  };

  void Add(TenantId tenant, const Source& source, const Traffic& traffic);
  // Forgets old traffic. Call it once at the start, and then regularly.
  void Advance(TimePoint now);
  // Adds the tenant's rates to `out`, with up to `max_details` users, addresses and prefixes.
  void Describe(TimePoint now, TenantId tenant, size_t max_details, v1::TenantTraffic& out) const;

 private:
  struct Sums {
    Traffic total;
    HeavyHitters users;
    HeavyHitters addresses;
    HeavyHitters prefixes;
  };
  struct Window {
    TimePoint start = kNever;
    std::map<TenantId, Sums> by_tenant = {};  // without idle ones
  };

  Window previous_;
  Window current_;
};

}  // namespace kvorum::etcd
