#include "server/shards/node_reports.h"

#include <utility>

#include "server/commands/brokers/leases.h"
#include "server/commands/claims/partition_sets.h"

namespace kvorum::shards {
namespace {

using v1::PartitionOwner;

// Adds the partitions that the node leads without a claim.
void AddUnclaimed(const MetadataImage& image, const v1::ClaimPartitionsRequest& request,
                  PartitionOwner::State reason, NodeReport& report) {
  const BrokerId id(request.broker_id());
  image.topics().VisitHostedBy(
      id, {}, [&](const Topic& topic, int32_t index, const Partition& partition) {
        const Claim* claim = image.claims().Find(*topic.name, index);
        if (topic.is_exclusive && partition.leader == id &&
            (claim == nullptr || claim->lease.value() != request.broker_epoch())) {
          report.unserved[{topic.id, index}] = reason;
        }
        return true;
      });
}

NodeReport MakeNodeReport(const MetadataImage& image, const v1::ClaimPartitionsRequest& request,
                          const v1::ClaimPartitionsResponse& response) {
  const v1::NodeProgress& progress = request.progress();
  NodeReport report{.is_blocked = progress.is_blocked(),
                    .accepts_standbys = progress.accepts_standbys()};
  for (const PartitionKey& partition : ResolvePartitions(image, progress.prepared_standbys())) {
    report.prepared_standbys.insert(partition);
  }
  const auto add = [&](int64_t token, PartitionOwner::State state) {
    const Claim* claim = image.claims().Find(BrokerEpoch(request.broker_epoch()), token);
    if (claim != nullptr && request.has_progress()) {
      report.unserved[{claim->topic_id, claim->partition}] = state;
    }
    return claim != nullptr;
  };
  for (const v1::PartitionClaim& claim : response.granted()) {
    add(claim.token(), PartitionOwner::STATE_OPENING);
  }
  for (const int64_t token : progress.opening_tokens()) {
    add(token, PartitionOwner::STATE_OPENING);
  }
  for (const int64_t token : progress.closing_tokens()) {
    add(token, PartitionOwner::STATE_CLOSING);
  }
  for (const int64_t token : progress.stalled_tokens()) {
    if (add(token, PartitionOwner::STATE_OPENING)) {
      report.stalled_tokens.insert(token);
    }
  }
  if (request.held_tokens_size() + response.granted_size() >= kMaxClaimsPerLease) {
    AddUnclaimed(image, request, PartitionOwner::STATE_OVER_LIMIT, report);
  } else if (response.is_waiting()) {
    AddUnclaimed(image, request, PartitionOwner::STATE_WAITING, report);
  }
  return report;
}

}  // namespace

PartitionOwner::State NodeReport::StateOf(const PartitionKey& partition) const {
  const auto found = unserved.find(partition);
  return found == unserved.end() ? PartitionOwner::STATE_OPEN : found->second;
}

bool NodeReports::Note(const MetadataImage& image, const v1::ClaimPartitionsRequest& request,
                       const v1::ClaimPartitionsResponse& response, PartitionRates loads) {
  const BrokerEpoch lease(request.broker_epoch());
  const NodeReport first;
  const NodeReport& before = by_lease_.Contains(lease) ? *Find(lease) : first;
  NodeReport report = MakeNodeReport(image, request, response);
  report.loads = std::move(loads);
  const bool has_changed =
      report.is_blocked != before.is_blocked || report.stalled_tokens != before.stalled_tokens;
  by_lease_.Insert(lease, std::make_shared<const NodeReport>(std::move(report)));
  return has_changed;
}

void NodeReports::Forget(BrokerEpoch lease) {
  by_lease_.Erase(lease);
  witnessed_.Erase(lease);
  standbys_.ForgetLease(lease);
}

void NodeReports::ForgetTopic(const Uuid& topic_id) {
  held_back_.Erase(topic_id);
  moves_.Erase(topic_id);
  standbys_.ForgetTopic(topic_id);
}

void NodeReports::SetMoves(const Uuid& topic_id, RecentMoves moves) {
  moves_.Insert(topic_id, std::make_shared<const RecentMoves>(std::move(moves)));
}

RecentMoves NodeReports::MovesOf(const Uuid& topic_id) const {
  const auto* moves = moves_.Find(topic_id);
  return moves == nullptr ? RecentMoves() : **moves;
}

bool NodeReports::HasPreparedStandby(const PartitionKey& partition) const {
  const std::optional<BrokerEpoch> standby = standbys_.Find(partition);
  const NodeReport* report = standby.has_value() ? Find(*standby) : nullptr;
  return report != nullptr && report->prepared_standbys.contains(partition);
}

std::optional<double> NodeReports::LoadOf(const Claim& claim) const {
  const NodeReport* report = Find(claim.lease);
  const PartitionKey partition{claim.topic_id, claim.partition};
  return report != nullptr && report->loads.contains(partition)
             ? std::optional(report->loads.at(partition))
             : std::nullopt;
}

void NodeReports::SetHeldBack(const Uuid& topic_id, HeldBackPartitions partitions) {
  if (partitions.empty()) {
    held_back_.Erase(topic_id);
  } else {
    held_back_.Insert(topic_id, std::make_shared<const HeldBackPartitions>(std::move(partitions)));
  }
}

PartitionOwner::State NodeReports::StateWithoutNode(const PartitionKey& partition) const {
  const auto* held_back = held_back_.Find(partition.topic_id);
  return held_back != nullptr && (*held_back)->contains(partition.index)
             ? (*held_back)->at(partition.index)
             : PartitionOwner::STATE_UNASSIGNED;
}

const NodeReport* NodeReports::Find(BrokerEpoch lease) const {
  const auto* found = by_lease_.Find(lease);
  return found == nullptr ? nullptr : found->get();
}

std::optional<PartitionOwner::State> NodeReports::StateAt(BrokerEpoch lease,
                                                          const PartitionKey& partition) const {
  const NodeReport* report = Find(lease);
  return report == nullptr ? std::nullopt : std::optional(report->StateOf(partition));
}

}  // namespace kvorum::shards
