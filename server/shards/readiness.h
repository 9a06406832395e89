#pragma once

#include "server/shards/failure_rules.h"
#include "server/shards/node_reports.h"

namespace kvorum::shards {

// Returns true if the planner has no partition with which the holder of `lease` could show that it
// works. Such a node passes its readiness probe, or a rollout would stall (metadata rule X12).
bool HasNothingToTry(const MetadataImage& image, const FailureRules& failures,
                     const NodeReports& reports, const v1::LeaseRecord& lease);

}  // namespace kvorum::shards
