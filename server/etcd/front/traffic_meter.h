#pragma once

#include <cstddef>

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

  // Returns the account to charge now.
  tenants::Account& AccountOf(TenantId tenant) { return current_.by_tenant[tenant]; }
  // Forgets old traffic. Call it once at the start, and then regularly.
  void Advance(TimePoint now);
  // Adds the tenant's rates to `out`, with up to `max_details` users, addresses and prefixes.
  void Describe(TimePoint now, TenantId tenant, size_t max_details, v1::TenantTraffic& out) const;

 private:
  struct Window {
    TimePoint start = kNever;
    tenants::Accounts by_tenant = {};
  };

  Window previous_;
  Window current_;
};

}  // namespace kvorum::etcd
