#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/topic.pb.h"
#include "server/commands/partitions/named_partition.h"
#include "server/commands/partitions/partition_change.h"

namespace kvorum {

// Returns the state in which an exclusive partition begins its move to the node that an operator
// has chosen, or INVALID_REPLICA_ASSIGNMENT.
absl::StatusOr<PartitionTarget> PlanManualMove(
    const MetadataImage& image, const v1::AlterPartitionReassignmentsRequest::Item& item,
    const NamedPartition& named);

}  // namespace kvorum
