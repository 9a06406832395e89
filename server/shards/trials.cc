// The part of OwnerPlanner that lets nodes try suspects, and gives new nodes a first partition.

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "server/metadata/claims/hand_over.h"
#include "server/shards/owner_planner.h"

namespace kvorum::shards {

bool OwnerPlanner::IsBefore(TimePoint end) {
  if (hints_.now >= end) {
    return false;
  }
  result_.valid_until = std::min(result_.valid_until, end);
  return true;
}

// Without this wait, the first node gets all partitions, and the levelling delay keeps them there.
bool OwnerPlanner::MustWaitForNodes() {
  constexpr Duration kQuietTime = std::chrono::seconds(3);
  constexpr Duration kLongestWait = std::chrono::seconds(15);
  if (!hints_.awaits_more_nodes ||
      topic_.count(PartitionTrait::kLeaderless) < topic_.partition_count()) {
    return false;
  }
  std::vector<TimePoint> starts;
  for (const auto& [id, share] : shares_) {
    if (share.history != nullptr && !share.lease->stopping()) {
      starts.push_back(share.history->since);
    }
  }
  return !starts.empty() && IsBefore(std::min(std::ranges::max(starts) + kQuietTime,
                                              std::ranges::min(starts) + kLongestWait));
}

bool OwnerPlanner::IsSuspect(int32_t index) const {
  return hints_.failures != nullptr && hints_.failures->IsSuspect({topic_.id, index});
}

bool OwnerPlanner::IsBroken(int32_t index) const {
  return hints_.failures != nullptr && hints_.failures->IsBroken({topic_.id, index});
}

bool OwnerPlanner::IsChosenFor(int32_t index, BrokerId node) const {
  const auto chosen = hints_.chosen.find(index);
  return chosen != hints_.chosen.end() && chosen->second == node;
}

// --- trials ---

// Returns the nodes that may try suspects, oldest first.
std::vector<OwnerPlanner::Share*> OwnerPlanner::FindTriers(
    const std::vector<PartitionKey>& all_suspects) {
  // A crash during trials of two topics would not narrow the search in either.
  std::set<BrokerId> busy;
  for (const PartitionKey& key : all_suspects) {
    const Topic* other = key.topic_id == topic_.id ? nullptr : image_.topics().Find(key.topic_id);
    const Share* share =
        other == nullptr ? nullptr : FindShare(PlannedOwner(*other->partitions.Find(key.index)));
    if (share != nullptr && share->history != nullptr &&
        hints_.failures->IsOnTrial(key, *share->history)) {
      busy.insert(share->id);
    }
  }
  bool has_sound_partition = false;
  for (int32_t index = 0; index < topic_.partition_count() && !has_sound_partition; ++index) {
    has_sound_partition = !IsSuspect(index) && !IsBroken(index) && !parked_.contains(index);
  }
  std::vector<Share*> triers;
  for (Share* share : takers_) {
    if (share->history != nullptr && share->rank != Rank::kOnProbation &&
        share->rank < Rank::kLate && !busy.contains(share->id) &&
        (share->history->has_served || !has_sound_partition)) {
      triers.push_back(share);
    }
  }
  std::ranges::sort(triers, {}, [](const Share* share) { return share->lease->broker_epoch(); });
  return triers;
}

// `suspects` are those that have no owner that can stay.
void OwnerPlanner::PlanTrials(std::vector<int32_t> suspects) {
  if (suspects.empty()) {
    return;
  }
  const FailureRules& failures = *hints_.failures;
  std::vector<int32_t> waiting;
  for (const int32_t index : suspects) {
    const bool is_parked = IsBefore(failures.ParkingEnd({topic_.id, index}));
    result_.held_back[index] =
        is_parked ? v1::PartitionOwner::STATE_PARKED : v1::PartitionOwner::STATE_SUSPECT;
    LeaveWithClaimant(index);
    if (!is_parked) {
      waiting.push_back(index);
    }
  }
  std::ranges::stable_sort(waiting, {},
                           [&](int32_t index) { return failures.CrashCount({topic_.id, index}); });
  for (Share* node : FindTriers(failures.Suspects())) {
    const std::vector<size_t>& sizes = node->trial_sizes;
    size_t limit = sizes.empty() ? SIZE_MAX : std::ranges::min(sizes);
    for (size_t i = 0; i < waiting.size() && sizes.size() < limit; ++i) {
      const int32_t index = waiting[i];
      const size_t size = failures.TrialSize({topic_.id, index});
      if (result_.held_back.contains(index) && !node->HasDeclined(index) && sizes.size() < size) {
        limit = std::min(limit, size);
        result_.held_back.erase(index);
        causes_[index] = MoveCause::kTrial;
        Add(index, *node, std::nullopt);
      }
    }
  }
}

// --- first partitions ---

// Returns the node whose last offer is the best, or null. It keeps at least one sound partition.
OwnerPlanner::Share* OwnerPlanner::FindGiver() {
  const auto order = [](const Share* share) {
    return std::tuple(share->offers.back().first, share->broken_count - share->count,
                      share->lease->broker_epoch());
  };
  Share* giver = nullptr;
  for (Share* share : takers_) {
    if (!share->offers.empty() && share->count - share->broken_count > 1 &&
        (giver == nullptr || order(share) < order(giver))) {
      giver = share;
    }
  }
  return giver;
}

bool OwnerPlanner::NeedsFirstPartition(const Share& share) const {
  const NodeHistory* node = share.history;
  if (node == nullptr || !node->opened.empty() || share.declined != nullptr ||
      share.count != share.broken_count) {
    return false;
  }
  // A new leader does not know whether such a node still runs.
  const bool is_unconfirmed = node->is_adopted && share.report == nullptr;
  // Levelling by load can empty a node whose only partition was too heavy for it.
  const bool was_emptied = hints_.load.has_value() && node->is_proven && node->has_served;
  return !is_unconfirmed && !was_emptied;
}

// A node that serves nothing gets a partition that works at another node. If it cannot open that
// one, it fails its readiness probe.
void OwnerPlanner::GiveFirstPartitions() {
  std::vector<Share*> idle;
  for (Share* share : takers_) {
    if (NeedsFirstPartition(*share)) {
      idle.push_back(share);
    }
  }
  if (idle.empty()) {
    return;
  }
  for (Share* share : takers_) {
    std::ranges::sort(share->offers, std::greater<>());
  }
  for (Share* node : idle) {
    Share* giver = FindGiver();
    if (giver == nullptr) {
      result_.awaits_openings = true;
      return;
    }
    const int32_t index = -giver->offers.back().second;
    giver->offers.pop_back();
    giver->movable.erase({MoveCost::kOpen, -index});
    ChangeCount(*giver, index, -1);
    causes_[index] = MoveCause::kProbe;
    Add(index, *node, std::nullopt);
  }
}

}  // namespace kvorum::shards
