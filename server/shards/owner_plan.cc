#include "server/shards/owner_plan.h"

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/commands/brokers/leases.h"
#include "server/commands/claims/hand_over.h"
#include "server/commands/claims/parking.h"
#include "server/metadata/common/record_visit.h"

namespace kvorum::shards {

int32_t ShareLimit(double part, const Topic& topic) {
  constexpr double kRoundingError = 1e-6;
  return std::max(static_cast<int32_t>(2 * part * topic.partition_count() + kRoundingError), 1);
}

OwnerPlan::OwnerPlan(const Topic& planned_topic, const ActiveBrokers& brokers,
                     const AssignmentHints& known)
    : topic(planned_topic),
      active(brokers),
      image(brokers.image),
      hints(known),
      parked(ParkedPartitions(image, topic)),
      owners(static_cast<size_t>(topic.partition_count()), kNoOwner) {
  FindTenures(FindNodes());
}

// Returns the holder of each lease, in ascending order of the epochs.
std::vector<LeaseHolder> OwnerPlan::FindNodes() {
  std::vector<LeaseHolder> holders;
  Rank best = Rank::kUnavailable;
  for (const auto& [epoch, lease] : image.claims().leases) {
    const Broker* broker = FindHolder(image, *lease);
    Share* share = nullptr;
    if (broker != nullptr && !broker->in_controlled_shutdown && Serves(*lease, topic)) {
      share = &(shares[broker->id] = MakeShare(*broker, *lease));
      best = std::min(best, share->rank);
    }
    holders.emplace_back(epoch, Tenure{.claimant = broker, .holder = share});
  }
  const bool may_assign = best != Rank::kUnavailable && !MustWaitForNodes();
  const double default_capacity = DefaultCapacity(image, topic);
  for (auto& [id, share] : shares) {
    share.capacity = share.lease->capacity() > 0 ? share.lease->capacity() / default_capacity : 1;
    share.takes = may_assign && share.rank == best;
    share.is_reserve = may_assign && best == Rank::kWorking && share.rank == Rank::kOnProbation;
    share.is_leaving =
        share.lease->stopping() || share.is_replaced() || (IsDrained(id) && share.rank != best);
    total_capacity += share.takes || share.is_reserve ? share.capacity : 0;
  }
  for (auto& [id, share] : shares) {
    share.limit =
        share.takes || share.is_reserve ? ShareLimit(share.capacity / total_capacity, topic) : 0;
  }
  return holders;
}

Share OwnerPlan::MakeShare(const Broker& broker, const v1::LeaseRecord& lease) {
  Share share{.id = broker.id, .lease = &lease, .report = hints.reports.Find(broker.epoch)};
  share.rack = broker.rack;
  share.history = hints.failures == nullptr ? nullptr : hints.failures->Find(broker.epoch);
  share.declined = hints.declined.contains(broker.id) ? &hints.declined.at(broker.id) : nullptr;
  if (!active.Contains(broker.id) || lease.stopping() || share.is_replaced()) {
    share.rank = Rank::kUnavailable;
  } else if (share.history != nullptr && hints.now >= share.history->late_at()) {
    share.rank = IsDrained(broker.id) ? Rank::kLateAndDrained : Rank::kLate;
  } else if (share.report != nullptr && share.report->is_blocked) {
    share.rank = Rank::kBlocked;
  } else if (IsDrained(broker.id)) {
    share.rank = Rank::kDrained;
  } else if (share.history != nullptr && IsBefore(hints.failures->ProbationEnd(*share.history))) {
    share.rank = Rank::kOnProbation;
  }
  const BrokerLoad load = image.topics().LoadOf(broker.id);
  share.count_elsewhere = load.replicas - load.removing;  // Plan subtracts this topic
  return share;
}

// Without this wait, the first node gets all partitions, and the levelling delay keeps them there.
bool OwnerPlan::MustWaitForNodes() {
  constexpr Duration kQuietTime = std::chrono::seconds(3);
  constexpr Duration kLongestWait = std::chrono::seconds(15);
  if (!hints.awaits_more_nodes ||
      topic.count(PartitionTrait::kLeaderless) < topic.partition_count()) {
    return false;
  }
  std::vector<TimePoint> starts;
  for (const auto& [id, share] : shares) {
    if (share.history != nullptr && !share.lease->stopping()) {
      starts.push_back(share.history->since);
    }
  }
  return !starts.empty() && IsBefore(std::min(std::ranges::max(starts) + kQuietTime,
                                              std::ranges::min(starts) + kLongestWait));
}

// Reads the claims in one pass, because searches for them would take most of the time of a plan.
void OwnerPlan::FindTenures(const std::vector<LeaseHolder>& holders) {
  tenures.resize(owners.size());
  const std::string_view name = *topic.name;
  const auto& claims = image.claims().by_partition;
  for (auto next = claims.lower_bound(std::pair(name, int32_t{0}));
       next != claims.end() && next->key < std::pair(name, topic.partition_count()); ++next) {
    const Claim& claim = *next->value;
    Tenure& tenure = tenures[claim.partition];
    if (claim.topic_id == topic.id) {
      const auto holder = std::ranges::lower_bound(holders, claim.lease, {}, &LeaseHolder::first);
      KVORUM_CHECK(holder != holders.end() && holder->first == claim.lease,
                   "a claim on topic {} has the unknown lease {}", topic.id, claim.lease);
      tenure = holder->second;
    }
    tenure.claim = &claim;
    if (tenure.holder != nullptr) {
      ++tenure.holder->claim_count;
    }
  }
}

Share* OwnerPlan::FindShare(BrokerId id, Share* likely) {
  if (likely != nullptr && likely->id == id) {
    return likely;
  }
  const auto found = shares.find(id);
  return found == shares.end() ? nullptr : &found->second;
}

Share* OwnerPlan::FindStandby(int32_t index) {
  const std::optional<BrokerEpoch> epoch = hints.reports.standbys().Find({topic.id, index});
  const v1::LeaseRecord* lease = epoch.has_value() ? image.claims().FindLease(*epoch) : nullptr;
  Share* share = lease == nullptr ? nullptr : FindShare(BrokerId(lease->broker_id()));
  return share != nullptr && share->lease == lease && !share->is_leaving &&
                 !share->HasDeclined(index) && !IsSuspect(index)
             ? share
             : nullptr;
}

bool OwnerPlan::IsDrained(BrokerId id) const {
  return active.IsDrained(id) || image.brokers().removing.contains(id);
}

bool OwnerPlan::IsLedByClaimant(int32_t index, const Partition& partition) const {
  const Broker* claimant = tenures[index].claimant;
  return claimant != nullptr && claimant->id == partition.leader &&
         !claimant->in_controlled_shutdown;
}

bool OwnerPlan::IsSuspect(int32_t index) const {
  return hints.failures != nullptr && hints.failures->suspects().IsSuspect({topic.id, index});
}

int OwnerPlan::CrashCount(int32_t index) const {
  return hints.failures == nullptr ? 0 : hints.failures->suspects().CrashCount({topic.id, index});
}

bool OwnerPlan::IsCulprit(int32_t index) {
  return hints.failures != nullptr &&
         IsBefore(hints.failures->suspects().ParkingEnd({topic.id, index}));
}

bool OwnerPlan::IsBroken(int32_t index) const {
  return hints.failures != nullptr && hints.failures->IsBroken({topic.id, index});
}

bool OwnerPlan::IsChosenFor(int32_t index, BrokerId node) const {
  const auto chosen = hints.chosen.find(index);
  return chosen != hints.chosen.end() && chosen->second == node;
}

bool OwnerPlan::IsBefore(TimePoint end) {
  if (hints.now >= end) {
    return false;
  }
  result.valid_until = std::min(result.valid_until, end);
  return true;
}

void OwnerPlan::Add(int32_t index, Share& share, std::optional<MoveCost> cost) {
  owners[index] = share.id;
  if (IsSuspect(index)) {
    share.trials.push_back(index);
  } else if (cost.has_value() && !IsChosenFor(index, share.id)) {
    share.movable.emplace(*cost, -index);
  }
  ChangeCount(share, index, 1);
}

void OwnerPlan::ChangeCount(Share& share, int32_t index, int32_t difference) {
  Shares& sorted = share.takes ? takers : reserves;
  auto entry = sorted.extract(&share);
  share.count += difference;
  KVORUM_CHECK(share.count >= 0, "node {} loses partition {} of topic {}, but has none", share.id,
               index, topic.id);
  share.weight += difference * weights[index];
  share.variance += variances.empty() ? 0 : difference * variances[index];
  share.broken_count += IsBroken(index) ? difference : 0;
  sorted.insert(std::move(entry));
}

// While there are nodes but none can take the partition, an owner that is leaving still serves it.
void OwnerPlan::LeaveWithClaimant(int32_t index) {
  const Partition partition = topic.partitions.Find(index).value();
  if (!takers.empty() && IsLedByClaimant(index, partition)) {
    owners[index] = partition.leader;
  }
}

MoveCause OwnerPlan::CauseOfLeaving(int32_t index, BrokerId from) {
  if (const auto known = causes.find(index); known != causes.end()) {
    return known->second;
  }
  if (from == kNoOwner) {
    return MoveCause::kAssignment;
  }
  const Share* share = FindShare(from);
  if (share == nullptr) {
    const Tenure& tenure = tenures[index];
    const bool has_restarted = tenure.claim != nullptr && tenure.claimant == nullptr &&
                               image.brokers().Find(from) != nullptr;
    return has_restarted || hints.expired.contains(from) ? MoveCause::kCrash : MoveCause::kStop;
  }
  if (share->is_replaced()) {
    return MoveCause::kCrash;
  }
  if (share->lease->stopping()) {
    return MoveCause::kStop;
  }
  if (share->HasDeclined(index)) {
    return MoveCause::kDecline;
  }
  if (IsDrained(from)) {
    return MoveCause::kDrain;
  }
  return share->takes ? MoveCause::kLevelling : MoveCause::kUnfit;
}

PartitionTarget OwnerPlan::StateFor(BrokerId owner, int32_t index,
                                    const Partition& partition) const {
  if (owner == kNoOwner || owner == partition.leader || !IsLedByClaimant(index, partition)) {
    return AssignedTo(owner, partition);
  }
  return MovingTo(owner, partition,
                  Contains(partition.isr, owner) || !shares.at(owner).lease->reports_progress());
}

void OwnerPlan::AddRecords() {
  for (const auto& [index, partition] : topic.partitions) {
    const BrokerId owner = owners[index];
    if (owner == partition.leader && !partition.is_reassigning()) {
      continue;
    }
    if (auto record = ChangePartition({{topic.id, index}, partition, topic},
                                      StateFor(owner, index, partition), active)) {
      result.records.push_back(*std::move(record));
    }
    if (const BrokerId from = PlannedOwner(partition); from != owner) {
      result.moves.push_back({index, from, owner, CauseOfLeaving(index, from)});
    }
  }
}

}  // namespace kvorum::shards
