#pragma once

#include "server/shards/owner_plan.h"

namespace kvorum::shards {

// Chooses the standbys of a topic that has them (metadata rule X16). REQUIRES: the owners are
// planned.
void PlanStandbys(OwnerPlan& plan);

}  // namespace kvorum::shards
