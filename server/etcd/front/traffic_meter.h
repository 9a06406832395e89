#pragma once

#include <cstddef>
#include <map>
#include <string_view>

#include "kvorum/v1/diagnosis.pb.h"
#include "server/base/time.h"
#include "server/metadata/tenants/account.h"
#include "server/metadata/tenants/tenants_image.h"

namespace kvorum::etcd {

using tenants::Traffic;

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
    tenants::HeavyHitters users;
    tenants::HeavyHitters addresses;
    tenants::HeavyHitters prefixes;
  };
  struct Window {
    TimePoint start = kNever;
    std::map<TenantId, Sums> by_tenant = {};  // without idle ones
  };

  Window previous_;
  Window current_;
};

}  // namespace kvorum::etcd
