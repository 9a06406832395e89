#pragma once

#include "kvorum/v1/overview.pb.h"

namespace kvorum::health {

// Adds the problems of tenants.
void AddTenantProblems(const v1::DataPlaneStatus& status, v1::HealthReport& report);

}  // namespace kvorum::health
