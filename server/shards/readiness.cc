#include "server/shards/readiness.h"

#include <algorithm>
#include <iterator>

#include "server/commands/brokers/leases.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/parking.h"

namespace kvorum::shards {
namespace {

bool IsOnlyOpenPartition(const NodeHistory& owner, const PartitionKey& partition) {
  const auto first = owner.opened.lower_bound({partition.topic_id, 0});
  if (first == owner.opened.end() || first->first != partition) {
    return false;
  }
  const auto second = std::next(first);
  return second == owner.opened.end() || second->first.topic_id != partition.topic_id;
}

// Returns true if the planner leaves the claim with its owner, even for a node that serves nothing.
bool StaysWithOwner(const MetadataImage& image, const FailureRules& failures,
                    const NodeReports& reports, const Claim& claim, const Partition& partition) {
  const NodeHistory* owner = failures.Find(claim.lease);
  if (owner == nullptr || PlannedOwner(partition) != owner->id ||
      image.claims().FindLease(claim.lease)->stopping()) {
    return false;
  }
  const NodeReport* report = reports.Find(claim.lease);
  return IsOnlyOpenPartition(*owner, {claim.topic_id, claim.partition}) ||
         (report != nullptr &&
          (report->is_blocked || report->stalled_tokens.contains(claim.token)));
}

bool OffersNothing(const MetadataImage& image, const FailureRules& failures,
                   const NodeReports& reports, const Topic& topic) {
  const std::set<int32_t> parked = ParkedPartitions(image, topic);
  for (const auto& [index, partition] : topic.partitions) {
    if (parked.contains(index) || failures.IsBroken({topic.id, index})) {
      continue;
    }
    const Claim* claim = image.claims().Find(*topic.name, index);
    if (claim == nullptr ? !failures.suspects().IsSuspect({topic.id, index})
                         : !StaysWithOwner(image, failures, reports, *claim, partition)) {
      return false;
    }
  }
  return true;
}

}  // namespace

bool HasNothingToTry(const MetadataImage& image, const FailureRules& failures,
                     const NodeReports& reports, const v1::LeaseRecord& lease) {
  const Broker* node = FindHolder(image, lease);
  if (node != nullptr && (node->is_drained || image.brokers().removing.contains(node->id))) {
    return true;
  }
  return std::ranges::all_of(lease.topics(), [&](const std::string& name) {
    const Topic* topic = image.topics().Find(name);
    return topic == nullptr || OffersNothing(image, failures, reports, *topic);
  });
}

}  // namespace kvorum::shards
