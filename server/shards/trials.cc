#include "server/shards/trials.h"

#include <algorithm>
#include <functional>
#include <tuple>
#include <utility>

#include "server/metadata/claims/hand_over.h"

namespace kvorum::shards {

// Returns the nodes that may try suspects, oldest first.
std::vector<Share*> Trials::FindTriers(const std::vector<PartitionKey>& all_suspects) {
  // A crash during trials of two topics would not narrow the search in either.
  std::set<BrokerId> busy;
  for (const PartitionKey& key : all_suspects) {
    const Topic* other =
        key.topic_id == plan_.topic.id ? nullptr : plan_.image.topics().Find(key.topic_id);
    const Share* share = other == nullptr
                             ? nullptr
                             : plan_.FindShare(PlannedOwner(*other->partitions.Find(key.index)));
    if (share != nullptr && share->history != nullptr &&
        plan_.hints.failures->IsOnTrial(key, *share->history)) {
      busy.insert(share->id);
    }
  }
  bool has_sound_partition = false;
  for (int32_t index = 0; index < plan_.topic.partition_count() && !has_sound_partition; ++index) {
    has_sound_partition =
        !plan_.IsSuspect(index) && !plan_.IsBroken(index) && !plan_.parked.contains(index);
  }
  std::vector<Share*> triers;
  for (Share* share : plan_.takers) {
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
void Trials::PlanTrials(std::vector<int32_t> suspects) {
  if (suspects.empty()) {
    return;
  }
  const FailureRules& failures = *plan_.hints.failures;
  std::vector<int32_t> waiting;
  for (const int32_t index : suspects) {
    const bool is_parked = plan_.IsBefore(failures.ParkingEnd({plan_.topic.id, index}));
    plan_.result.held_back[index] =
        is_parked ? v1::PartitionOwner::STATE_PARKED : v1::PartitionOwner::STATE_SUSPECT;
    plan_.LeaveWithClaimant(index);
    if (!is_parked) {
      waiting.push_back(index);
    }
  }
  std::ranges::stable_sort(
      waiting, {}, [&](int32_t index) { return failures.CrashCount({plan_.topic.id, index}); });
  for (Share* node : FindTriers(failures.Suspects())) {
    const std::vector<size_t>& sizes = node->trial_sizes;
    size_t limit = sizes.empty() ? SIZE_MAX : std::ranges::min(sizes);
    for (size_t i = 0; i < waiting.size() && sizes.size() < limit; ++i) {
      const int32_t index = waiting[i];
      const size_t size = failures.TrialSize({plan_.topic.id, index});
      if (plan_.result.held_back.contains(index) && !node->HasDeclined(index) &&
          sizes.size() < size) {
        limit = std::min(limit, size);
        plan_.result.held_back.erase(index);
        plan_.causes[index] = MoveCause::kTrial;
        plan_.Add(index, *node, std::nullopt);
      }
    }
  }
}

// Returns the node whose last offer is the best, or null. It keeps at least one sound partition.
Share* Trials::FindGiver() {
  const auto order = [](const Share* share) {
    return std::tuple(share->offers.back().first, share->broken_count - share->count,
                      share->lease->broker_epoch());
  };
  Share* giver = nullptr;
  for (Share* share : plan_.takers) {
    if (!share->offers.empty() && share->count - share->broken_count > 1 &&
        (giver == nullptr || order(share) < order(giver))) {
      giver = share;
    }
  }
  return giver;
}

bool Trials::NeedsFirstPartition(const Share& share) const {
  const NodeHistory* node = share.history;
  if (node == nullptr || !node->opened.empty() || share.declined != nullptr ||
      share.count != share.broken_count) {
    return false;
  }
  // A new leader does not know whether such a node still runs.
  const bool is_unconfirmed = node->is_adopted && share.report == nullptr;
  // Levelling by load can empty a node whose only partition was too heavy for it.
  const bool was_emptied = plan_.hints.load.has_value() && node->is_proven && node->has_served;
  return !is_unconfirmed && !was_emptied;
}

// A node that serves nothing gets a partition that works at another node. If it cannot open that
// one, it fails its readiness probe.
void Trials::GiveFirstPartitions() {
  std::vector<Share*> idle;
  for (Share* share : plan_.takers) {
    if (NeedsFirstPartition(*share)) {
      idle.push_back(share);
    }
  }
  if (idle.empty()) {
    return;
  }
  for (Share* share : plan_.takers) {
    std::ranges::sort(share->offers, std::greater<>());
  }
  for (Share* node : idle) {
    Share* giver = FindGiver();
    if (giver == nullptr) {
      plan_.result.awaits_openings = true;
      return;
    }
    const int32_t index = -giver->offers.back().second;
    giver->offers.pop_back();
    giver->movable.erase({MoveCost::kOpen, -index});
    plan_.ChangeCount(*giver, index, -1);
    plan_.causes[index] = MoveCause::kProbe;
    plan_.Add(index, *node, std::nullopt);
  }
}

}  // namespace kvorum::shards
