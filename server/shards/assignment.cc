#include "server/shards/assignment.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "server/base/mutants.h"
#include "server/commands/claims/hand_over.h"
#include "server/shards/levelling.h"
#include "server/shards/owner_plan.h"
#include "server/shards/standby_planner.h"
#include "server/shards/trials.h"

namespace kvorum::shards {
namespace {

// Keeps partitions where they are, and finds owners for the others. Lives for one call of
// AssignOwners.
class Placement {
 public:
  explicit Placement(OwnerPlan& plan) : plan_(plan) {}

  // Plans the partitions that can stay, and lists the others as orphans and suspects.
  void KeepPartitions(std::vector<int32_t>& orphans, std::vector<int32_t>& suspects);
  void PlaceOrphans(std::vector<int32_t> orphans);

 private:
  bool KeepInPlace(int32_t index, const Partition& partition);
  bool MayReceive(const Share& target, int32_t index, const Share* staying_owner) const;
  Share* FindHeir(int32_t index, const Partition& partition);
  void PlaceOrphan(int32_t index);

  OwnerPlan& plan_;
};

void Placement::KeepPartitions(std::vector<int32_t>& orphans, std::vector<int32_t>& suspects) {
  const bool has_standbys = plan_.hints.reports.standbys().HasAny(plan_.topic.id);
  const auto keep_or_list = [&](int32_t index, const Partition& partition) {
    if (!KeepInPlace(index, partition)) {
      (plan_.IsSuspect(index) ? suspects : orphans).push_back(index);
    }
  };
  std::vector<std::pair<int32_t, Share*>> heirs;
  for (const auto& [index, partition] : plan_.topic.partitions) {
    if (Share* counted = plan_.FindShare(partition.replicas.back(), plan_.tenures[index].holder)) {
      --counted->count_elsewhere;
    }
    if (plan_.parked.contains(index)) {
      if (plan_.IsCulprit(index)) {
        plan_.result.held_back[index] = v1::PartitionOwner::STATE_PARKED;
      } else {
        plan_.causes[index] = MoveCause::kOperator;
      }
    } else if (Share* heir = has_standbys ? FindHeir(index, partition) : nullptr) {
      heirs.emplace_back(index, heir);
    } else {
      keep_or_list(index, partition);
    }
  }
  for (const auto& [index, heir] : heirs) {
    if (heir->has_room()) {
      plan_.Add(index, *heir, std::nullopt);
    } else {
      keep_or_list(index, plan_.topic.partitions.Find(index).value());
    }
  }
}

void Placement::PlaceOrphans(std::vector<int32_t> orphans) {
  for (auto& [id, share] : plan_.shares) {
    if (share.takes || share.is_reserve) {
      (share.takes ? plan_.takers : plan_.reserves).insert(&share);
    }
  }
  std::ranges::stable_sort(orphans, std::greater<>(),
                           [this](int32_t index) { return plan_.weights[index]; });
  for (const int32_t index : orphans) {
    PlaceOrphan(index);
  }
}

// Leaves a partition with its planned or its current owner. Returns false if neither qualifies.
bool Placement::KeepInPlace(int32_t index, const Partition& partition) {
  const auto [claim, claimant, holder] = plan_.tenures[index];
  const bool may_stay = holder != nullptr && !holder->is_leaving &&
                        (partition.leader == holder->id || claimant->is_active());
  const NodeReport* report = may_stay ? holder->report : nullptr;
  const v1::PartitionOwner::State state =
      report == nullptr ? v1::PartitionOwner::STATE_OPEN : report->StateOf({plan_.topic.id, index});
  const bool is_opening = state == v1::PartitionOwner::STATE_OPENING;
  const bool is_blocked = report != nullptr && report->is_blocked;
  bool is_pinned = is_opening ? report->stalled_tokens.contains(claim->token) : is_blocked;
  KVORUM_MUTANT(StalledClaimMoves, is_pinned = false);
  Share* planned = plan_.FindShare(PlannedOwner(partition), holder);
  if (is_pinned) {
    plan_.Add(index, *holder, std::nullopt);
  } else if (planned != nullptr && planned != holder &&
             MayReceive(*planned, index, may_stay ? holder : nullptr)) {
    plan_.Add(index, *planned,
              IsTargetReady(partition) ? MoveCost::kHandingOver : MoveCost::kUnclaimed);
    if (holder != nullptr && !IsTargetReady(partition)) {
      plan_.cancellable[{planned->id, holder->id}].push_back(index);
    }
  } else if (may_stay && (holder->takes || !is_blocked || !claimant->is_active())) {
    const int crashes = plan_.CrashCount(index);
    const MoveCost cost = is_opening ? MoveCost::kOpening : MoveCost::kOpen;
    plan_.Add(index, *holder, crashes > 0 && !is_opening ? MoveCost::kBlamed : cost);
    if (plan_.hints.failures != nullptr && state == v1::PartitionOwner::STATE_OPEN &&
        !plan_.IsBroken(index) && !plan_.IsSuspect(index)) {
      holder->offers.emplace_back(crashes + (plan_.IsChosenFor(index, holder->id) ? 1 : 0), -index);
    }
  } else {
    return false;
  }
  return true;
}

// Returns true if a move to `target` continues. `staying_owner` is null if no owner can keep it.
bool Placement::MayReceive(const Share& target, int32_t index, const Share* staying_owner) const {
  if (target.HasDeclined(index) ||
      (staying_owner != nullptr && plan_.hints.recalled.contains(staying_owner->id))) {
    return false;
  }
  return target.takes ||
         (target.is_reserve &&
          (!staying_owner ||
           (staying_owner->takes && staying_owner->claim_count > staying_owner->limit) ||
           plan_.IsChosenFor(index, target.id)));
}

// Returns the standby if it is to own the partition, because no running node has the claim and no
// other node is ready for it. Otherwise returns null.
Share* Placement::FindHeir(int32_t index, const Partition& partition) {
  const auto [claim, claimant, holder] = plan_.tenures[index];
  if (claimant != nullptr && (holder == nullptr || !holder->is_replaced())) {
    return nullptr;
  }
  Share* standby = plan_.FindStandby(index);
  if (standby == nullptr || !standby->takes) {
    return nullptr;
  }
  const Share* planned = plan_.FindShare(PlannedOwner(partition));
  if (planned != nullptr && planned != standby && MayReceive(*planned, index, nullptr)) {
    if (!partition.is_reassigning() || IsTargetReady(partition)) {
      return nullptr;
    }
    plan_.causes[index] = MoveCause::kCrash;
  }
  return standby;
}

void Placement::PlaceOrphan(int32_t index) {
  const auto is_willing = [index](const Share* share) { return !share->HasDeclined(index); };
  if (std::ranges::none_of(plan_.takers, is_willing)) {
    plan_.LeaveWithClaimant(index);
    return;
  }
  for (const bool admits_failing : {false, true}) {
    for (const bool admits_full : {false, true}) {
      for (const Shares* shares : {&plan_.takers, &plan_.reserves}) {
        const auto smallest = std::ranges::find_if(*shares, [&](const Share* share) {
          return is_willing(share) && (admits_failing || !share->is_failing()) &&
                 (admits_full ? share->takes : share->has_room());
        });
        if (smallest != shares->end()) {
          plan_.Add(index, **smallest, MoveCost::kUnassigned);
          return;
        }
      }
    }
  }
}

}  // namespace

Assignment AssignOwners(const Topic& topic, const ActiveBrokers& active,
                        const AssignmentHints& hints) {
  OwnerPlan plan(topic, active, hints);
  Placement placement(plan);
  Levelling levelling(plan);
  Trials trials(plan);
  std::vector<int32_t> orphans;
  std::vector<int32_t> suspects;
  levelling.FindWeights();
  placement.KeepPartitions(orphans, suspects);
  levelling.FindFairWeights(orphans);
  placement.PlaceOrphans(std::move(orphans));
  trials.PlanTrials(std::move(suspects));
  trials.GiveFirstPartitions();
  levelling.Level();
  PlanStandbys(plan);
  plan.AddRecords();
  return std::move(plan.result);
}

std::vector<v1::MetadataRecord> AssignWithoutHints(const Topic& topic,
                                                   const ActiveBrokers& active) {
  return AssignOwners(topic, active).records;
}

}  // namespace kvorum::shards
