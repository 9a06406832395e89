#include "server/commands/claims/manual_move.h"

#include <fmt/format.h>

#include "server/commands/brokers/leases.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/parking.h"
#include "server/metadata/common/record_visit.h"

namespace kvorum {

absl::StatusOr<PartitionTarget> PlanManualMove(
    const MetadataImage& image, const v1::AlterPartitionReassignmentsRequest::Item& item,
    const NamedPartition& named) {
  const auto refuse = [&named](std::string_view why) {
    return RefusePartition(ErrorReason::INVALID_REPLICA_ASSIGNMENT, named, why);
  };
  if (item.cancel() || item.replicas_size() != 1) {
    return refuse("an exclusive partition has one owner; name the node that it is to move to");
  }
  if (ParkedPartitions(image, named.topic).contains(named.key.index)) {
    return refuse("it is parked; release it first");
  }
  const BrokerId id(item.replicas(0));
  const Broker* node = image.brokers().Find(id);
  const v1::LeaseRecord* lease = node == nullptr ? nullptr : image.claims().FindLease(node->epoch);
  if (lease == nullptr || !Serves(*lease, named.topic)) {
    return refuse(
        fmt::format("{} does not serve the topic; name a node that does", NameOfNode(image, id)));
  }
  if (!node->is_active() || node->is_drained || lease->stopping()) {
    return refuse(
        fmt::format("{} is fenced, drained or stopping; name another node", NameOfNode(image, id)));
  }
  const Partition& partition = named.partition;
  const Claim* claim = image.claims().Find(*named.topic.name, named.key.index);
  if (claim == nullptr || partition.leader == kNoLeader || partition.leader == id) {
    return AssignedTo(id, partition);
  }
  return MovingTo(id, partition, Contains(partition.isr, id) || !lease->reports_progress());
}

}  // namespace kvorum
