#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include "kvorum/v1/quorum.pb.h"
#include "server/base/time.h"
#include "server/metadata/tenants/tenants_image.h"

namespace kvorum::controller {

// The times of tenants that are not part of the metadata.
struct TenantTimes {
  std::map<TenantId, TimePoint> lock_waits = {};  // when each ends
  // When the first client CA of each tenant expires, in Unix milliseconds, by name.
  std::map<std::string, int64_t> ca_expiries_ms = {};
  // See ControllerConfig::port_certificate_expiry_ms.
  std::function<std::optional<int64_t>(const std::string&)> certificate_expiry_ms = nullptr;
};

// Adds the numbers of tenants to `status`, and the tenants that need an operator.
void DescribeTenantProblems(const TenantsImage& image, uint64_t generation, Now now,
                            const TenantTimes& times, v1::DataPlaneStatus& status);

}  // namespace kvorum::controller
