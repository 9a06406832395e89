#include "server/shards/assignment.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/base/mutants.h"
#include "server/metadata/claims/hand_over.h"
#include "server/metadata/claims/leases.h"
#include "server/metadata/claims/parking.h"
#include "server/metadata/record_visit.h"
#include "server/shards/owner_planner.h"

namespace kvorum::shards {

OwnerPlanner::OwnerPlanner(const Topic& topic, const ActiveBrokers& active,
                           const AssignmentHints& hints)
    : topic_(topic),
      active_(active),
      image_(active.image),
      hints_(hints),
      parked_(ParkedByOperator(image_, topic)),
      owners_(static_cast<size_t>(topic.partition_count()), kNoOwner) {}

Assignment OwnerPlanner::Plan() && {
  FindTenures(FindNodes());
  FindWeights();
  const bool has_standbys = hints_.reports.standbys().HasAny(topic_.id);
  std::vector<int32_t> orphans;
  std::vector<int32_t> suspects;
  for (const auto& [index, partition] : topic_.partitions) {
    if (Share* counted = FindShare(partition.replicas.back(), tenures_[index].holder)) {
      --counted->count_elsewhere;
    }
    if (parked_.contains(index)) {
      causes_[index] = MoveCause::kOperator;
    } else if (Share* heir = has_standbys ? FindHeir(index, partition) : nullptr) {
      Add(index, *heir, std::nullopt);
    } else if (!KeepInPlace(index, partition)) {
      (IsSuspect(index) ? suspects : orphans).push_back(index);
    }
  }
  FindFairWeights(orphans);
  for (auto& [id, share] : shares_) {
    if (share.takes || share.is_reserve) {
      (share.takes ? takers_ : reserves_).insert(&share);
    }
  }
  std::ranges::stable_sort(orphans, std::greater<>(),
                           [this](int32_t index) { return weights_[index]; });
  for (const int32_t index : orphans) {
    PlaceOrphan(index);
  }
  PlanTrials(std::move(suspects));
  GiveFirstPartitions();
  if (hints_.load.has_value()) {
    LevelByLoad();
  } else {
    while (!hints_.delays_levelling && LevelOnce()) {
    }
  }
  PlanStandbys();
  AddRecords();
  return std::move(result_);
}

// --- nodes ---

// Returns the holder of each lease, in ascending order of the epochs.
std::vector<OwnerPlanner::LeaseHolder> OwnerPlanner::FindNodes() {
  std::vector<LeaseHolder> holders;
  Rank best = Rank::kUnavailable;
  for (const auto& [epoch, lease] : image_.claims().leases) {
    const Broker* broker = FindHolder(image_, *lease);
    Share* share = nullptr;
    if (broker != nullptr && !broker->in_controlled_shutdown && Serves(*lease, topic_)) {
      share = &(shares_[broker->id] = MakeShare(*broker, *lease));
      best = std::min(best, share->rank);
    }
    holders.emplace_back(epoch, Tenure{.claimant = broker, .holder = share});
  }
  const bool may_assign = best != Rank::kUnavailable && !MustWaitForNodes();
  const double default_capacity = DefaultCapacity(image_, topic_);
  for (auto& [id, share] : shares_) {
    share.capacity = share.lease->capacity() > 0 ? share.lease->capacity() / default_capacity : 1;
    share.takes = may_assign && share.rank == best;
    share.is_reserve = may_assign && best == Rank::kWorking && share.rank == Rank::kOnProbation;
    share.is_leaving =
        share.lease->stopping() || share.is_replaced() || (IsDrained(id) && share.rank != best);
  }
  return holders;
}

bool OwnerPlanner::IsDrained(BrokerId id) const {
  return active_.IsDrained(id) || image_.brokers().removing.contains(id);
}

OwnerPlanner::Share OwnerPlanner::MakeShare(const Broker& broker, const v1::LeaseRecord& lease) {
  Share share{.id = broker.id, .lease = &lease, .report = hints_.reports.Find(broker.epoch)};
  share.rack = broker.rack;
  share.history = hints_.failures == nullptr ? nullptr : hints_.failures->Find(broker.epoch);
  share.declined = hints_.declined.contains(broker.id) ? &hints_.declined.at(broker.id) : nullptr;
  if (!active_.Contains(broker.id) || lease.stopping() || share.is_replaced()) {
    share.rank = Rank::kUnavailable;
  } else if (share.history != nullptr && hints_.now >= share.history->late_at()) {
    share.rank = IsDrained(broker.id) ? Rank::kLateAndDrained : Rank::kLate;
  } else if (share.report != nullptr && share.report->is_blocked) {
    share.rank = Rank::kBlocked;
  } else if (IsDrained(broker.id)) {
    share.rank = Rank::kDrained;
  } else if (share.history != nullptr && IsBefore(hints_.failures->ProbationEnd(*share.history))) {
    share.rank = Rank::kOnProbation;
  }
  const BrokerLoad load = image_.topics().LoadOf(broker.id);
  share.count_elsewhere = load.replicas - load.removing;  // Plan subtracts this topic
  return share;
}

// `likely` saves the search if it is the result.
OwnerPlanner::Share* OwnerPlanner::FindShare(BrokerId id, Share* likely) {
  if (likely != nullptr && likely->id == id) {
    return likely;
  }
  const auto found = shares_.find(id);
  return found == shares_.end() ? nullptr : &found->second;
}

// Reads the claims in one pass, because searches for them would take most of the time of a plan.
void OwnerPlanner::FindTenures(const std::vector<LeaseHolder>& holders) {
  tenures_.resize(owners_.size());
  const std::string_view name = *topic_.name;
  const auto& claims = image_.claims().by_partition;
  for (auto next = claims.lower_bound(std::pair(name, int32_t{0}));
       next != claims.end() && next->key < std::pair(name, topic_.partition_count()); ++next) {
    const Claim& claim = *next->value;
    Tenure& tenure = tenures_[claim.partition];
    if (claim.topic_id == topic_.id) {
      tenure = std::ranges::lower_bound(holders, claim.lease, {}, &LeaseHolder::first)->second;
    }
    tenure.claim = &claim;
  }
}

bool OwnerPlanner::IsLedByClaimant(int32_t index, const Partition& partition) const {
  const Broker* claimant = tenures_[index].claimant;
  return claimant != nullptr && claimant->id == partition.leader &&
         !claimant->in_controlled_shutdown;
}

// --- placement ---

// Leaves a partition with its planned or its current owner. Returns false if neither qualifies.
bool OwnerPlanner::KeepInPlace(int32_t index, const Partition& partition) {
  const auto [claim, claimant, holder] = tenures_[index];
  const bool may_stay = holder != nullptr && !holder->is_leaving &&
                        (partition.leader == holder->id || claimant->is_active());
  const NodeReport* report = may_stay ? holder->report : nullptr;
  const v1::PartitionOwner::State state =
      report == nullptr ? v1::PartitionOwner::STATE_OPEN : report->StateOf({topic_.id, index});
  const bool is_opening = state == v1::PartitionOwner::STATE_OPENING;
  const bool is_blocked = report != nullptr && report->is_blocked;
  bool is_pinned = is_opening ? report->stalled_tokens.contains(claim->token) : is_blocked;
  KVORUM_MUTANT(StalledClaimMoves, is_pinned = false);
  Share* planned = FindShare(PlannedOwner(partition), holder);
  if (is_pinned) {
    Add(index, *holder, std::nullopt);
  } else if (planned != nullptr && planned != holder &&
             MayReceive(*planned, index, may_stay ? holder : nullptr)) {
    Add(index, *planned, IsTargetReady(partition) ? MoveCost::kHandingOver : MoveCost::kUnclaimed);
    if (holder != nullptr && !IsTargetReady(partition)) {
      cancellable_[{planned->id, holder->id}].push_back(index);
    }
  } else if (may_stay && (holder->takes || !is_blocked || !claimant->is_active())) {
    Add(index, *holder, is_opening ? MoveCost::kOpening : MoveCost::kOpen);
    if (hints_.failures != nullptr && state == v1::PartitionOwner::STATE_OPEN && !IsBroken(index)) {
      const int crashes = hints_.failures->CrashCount({topic_.id, index});
      holder->offers.emplace_back(crashes + (IsChosenFor(index, holder->id) ? 1 : 0), -index);
    }
  } else {
    return false;
  }
  return true;
}

// Returns true if a move to `target` continues. `staying_owner` is null if no owner can keep it.
bool OwnerPlanner::MayReceive(const Share& target, int32_t index,
                              const Share* staying_owner) const {
  if (target.HasDeclined(index) ||
      (staying_owner != nullptr && hints_.recalled.contains(staying_owner->id))) {
    return false;
  }
  return target.takes || (target.is_reserve && (!staying_owner || IsChosenFor(index, target.id)));
}

// Levelling does not move a partition without a `cost`.
void OwnerPlanner::Add(int32_t index, Share& share, std::optional<MoveCost> cost) {
  owners_[index] = share.id;
  if (IsSuspect(index)) {
    const PartitionKey key{topic_.id, index};
    if (share.history != nullptr && hints_.failures->IsOnTrial(key, *share.history)) {
      share.trial_sizes.push_back(hints_.failures->TrialSize(key));
    }
  } else if (cost.has_value() && !IsChosenFor(index, share.id)) {
    share.movable.emplace(*cost, -index);
  }
  ChangeCount(share, index, 1);
}

void OwnerPlanner::ChangeCount(Share& share, int32_t index, int32_t difference) {
  Shares& sorted = share.takes ? takers_ : reserves_;
  auto entry = sorted.extract(&share);
  share.count += difference;
  share.weight += difference * weights_[index];
  share.broken_count += IsBroken(index) ? difference : 0;
  sorted.insert(std::move(entry));
}

void OwnerPlanner::PlaceOrphan(int32_t index) {
  const auto smallest = [index](const Shares& shares, bool admits_failing) -> Share* {
    const auto found = std::ranges::find_if(shares, [&](const Share* share) {
      return !share->HasDeclined(index) && (admits_failing || !share->is_failing());
    });
    return found == shares.end() ? nullptr : *found;
  };
  const Share* first = smallest(takers_, /*admits_failing=*/true);
  if (first == nullptr) {
    LeaveWithClaimant(index);
    return;
  }
  const bool are_full = static_cast<double>(first->weight) * total_capacity_ >=
                        2.0 * kMeanWeight * topic_.partition_count() * first->capacity;
  for (const bool admits_failing : {false, true}) {
    Share* chosen = smallest(takers_, admits_failing);
    Share* reserve = are_full ? smallest(reserves_, admits_failing) : nullptr;
    if (reserve != nullptr && (chosen == nullptr || SmallerShare()(reserve, chosen))) {
      chosen = reserve;
    }
    if (chosen != nullptr) {
      Add(index, *chosen, MoveCost::kUnassigned);
      return;
    }
  }
}

// While there are nodes but none can take the partition, an owner that is leaving still serves it.
void OwnerPlanner::LeaveWithClaimant(int32_t index) {
  const Partition partition = topic_.partitions.Find(index).value();
  if (!takers_.empty() && IsLedByClaimant(index, partition)) {
    owners_[index] = partition.leader;
  }
}

// --- levelling ---

// Returns the node with the most room, or null. A node that declines partitions takes none from a
// working one, and later only one at a time.
OwnerPlanner::Share* OwnerPlanner::FindReceiver() const {
  const auto smallest = std::ranges::find_if(takers_, [](const Share* share) {
    return share->declined == nullptr &&
           (!share->is_failing() || share->count + share->count_elsewhere == 0);
  });
  return smallest == takers_.end() ? nullptr : *smallest;
}

// Moves one partition from the largest share to the smallest, if that evens out the topic, or else
// the nodes' totals. REQUIRES: all weights are equal.
bool OwnerPlanner::LevelOnce() {
  Share* to = FindReceiver();
  if (to == nullptr) {
    return false;
  }
  // A very small node keeps its only partition, because it would be given another one to try.
  const auto largest = std::find_if(takers_.rbegin(), takers_.rend(), [to](const Share* share) {
    return !share->movable.empty() && (share->count > 1 || to->count == 0);
  });
  if (largest == takers_.rend()) {
    return false;
  }
  Share& from = **largest;
  if (std::pair(from.excess(), from.count_elsewhere) <=
      std::pair(to->excess() + kMeanWeight, to->count_elsewhere)) {
    return false;
  }
  MoveToLevel(TakeCheapest(from, to->id), from, *to, MoveCost::kUnassigned);
  return true;
}

void OwnerPlanner::MoveToLevel(int32_t index, Share& from, Share& to,
                               std::optional<MoveCost> cost) {
  if (from.id == PlannedOwner(topic_.partitions.Find(index).value())) {
    causes_[index] = MoveCause::kLevelling;
  }
  ChangeCount(from, index, -1);
  Add(index, to, cost);
}

// Prefers to cancel a move in the opposite direction.
int32_t OwnerPlanner::TakeCheapest(Share& from, BrokerId to) {
  for (std::vector<int32_t>& moves = cancellable_[{from.id, to}]; !moves.empty();
       moves.pop_back()) {
    if (from.movable.erase({MoveCost::kUnclaimed, -moves.back()}) > 0) {
      return moves.back();
    }
  }
  return -from.movable.extract(from.movable.begin()).value().second;
}

// --- the result ---

MoveCause OwnerPlanner::CauseOfLeaving(int32_t index, BrokerId from) {
  if (const auto known = causes_.find(index); known != causes_.end()) {
    return known->second;
  }
  if (from == kNoOwner) {
    return MoveCause::kAssignment;
  }
  const Share* share = FindShare(from);
  if (share == nullptr) {
    const Tenure& tenure = tenures_[index];
    const bool has_restarted = tenure.claim != nullptr && tenure.claimant == nullptr &&
                               image_.brokers().Find(from) != nullptr;
    return has_restarted || hints_.expired.contains(from) ? MoveCause::kCrash : MoveCause::kStop;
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

PartitionTarget OwnerPlanner::StateFor(BrokerId owner, int32_t index,
                                       const Partition& partition) const {
  if (owner == kNoOwner || owner == partition.leader || !IsLedByClaimant(index, partition) ||
      image_.features().metadata_level() < kServicesLevel) {
    return AssignedTo(owner, partition);
  }
  return MovingTo(owner, partition,
                  Contains(partition.isr, owner) || !shares_.at(owner).lease->reports_progress());
}

void OwnerPlanner::AddRecords() {
  for (const auto& [index, partition] : topic_.partitions) {
    const BrokerId owner = owners_[index];
    if (owner == partition.leader && !partition.is_reassigning()) {
      continue;
    }
    // At level 8, an unassigned partition can still name its last owner.
    if (owner == kNoOwner && partition.isr.empty() &&
        image_.features().metadata_level() < kServicesLevel) {
      continue;
    }
    if (auto record = ChangePartition({{topic_.id, index}, partition, topic_},
                                      StateFor(owner, index, partition), active_)) {
      result_.records.push_back(*std::move(record));
    }
    if (const BrokerId from = PlannedOwner(partition); from != owner) {
      result_.moves.push_back({index, from, owner, CauseOfLeaving(index, from)});
    }
  }
}

Assignment AssignOwners(const Topic& topic, const ActiveBrokers& active,
                        const AssignmentHints& hints) {
  return OwnerPlanner(topic, active, hints).Plan();
}

std::vector<v1::MetadataRecord> AssignWithoutHints(const Topic& topic,
                                                   const ActiveBrokers& active) {
  return AssignOwners(topic, active).records;
}

}  // namespace kvorum::shards
