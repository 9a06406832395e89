#pragma once

#include <string_view>

#include "kvorum/v1/overview.pb.h"
#include "kvorum/v1/quorum.pb.h"

namespace kvorum::health {

// Sets the data plane's state and the lagging brokers, and adds the data plane's problems.
void AssessDataPlane(const v1::DataPlaneStatus& status, v1::HealthReport& report);

// Returns a word such as "opening".
std::string_view OwnerStateText(v1::PartitionOwner::State state);

}  // namespace kvorum::health
