#pragma once

#include <cstdint>

#include "kvorum/v1/quorum.pb.h"
#include "server/metadata/tenants/tenants_image.h"

namespace kvorum::controller {

// Adds the numbers of tenants to `status`, and the tenants that need an operator.
void DescribeTenantProblems(const TenantsImage& image, uint64_t generation, int64_t wall_ms,
                            v1::DataPlaneStatus& status);

}  // namespace kvorum::controller
