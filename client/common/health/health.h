#pragma once

#include <string>

#include "client/common/health/findings.h"
#include "client/common/health/voter_health.h"
#include "kvorum/v1/overview.pb.h"
#include "kvorum/v1/quorum.pb.h"

namespace kvorum::health {

// Returns the health of the cluster. `view` is the active controller's answer, or else the newest
// answer of another controller. With an active controller, the fault tolerance depends on `view`
// alone. `contacts` makes the advice more specific, and adds faults that the leader does not know.
v1::HealthReport Assess(const v1::DescribeQuorumResponse& view, const Contacts& contacts = {});

// Returns the report of an observer that has no view of the cluster at all.
v1::HealthReport AssessWithoutView(std::string summary, std::string problem, std::string fix,
                                   Kind kind = Kind::kNoAnswer);

}  // namespace kvorum::health
