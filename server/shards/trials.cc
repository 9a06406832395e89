#include "server/shards/trials.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <tuple>
#include <utility>

#include "server/commands/claims/hand_over.h"

namespace kvorum::shards {

// Returns the nodes that may try suspects, smallest first.
std::vector<Share*> Trials::FindTriers() {
  // A crash during trials of two topics would not narrow the search in either.
  std::set<BrokerId> busy;
  for (const PartitionKey& key : plan_.hints.failures->suspects().All()) {
    if (const Topic* other = plan_.image.topics().Find(key.topic_id);
        other != nullptr && other->id != plan_.topic.id &&
        plan_.hints.failures->suspects().CrashCount(key) > 2) {
      busy.insert(PlannedOwner(other->partitions.Find(key.index).value()));
    }
  }
  std::vector<Share*> triers;
  std::ranges::copy_if(plan_.takers, std::back_inserter(triers), [&busy](const Share* share) {
    return share->rank < Rank::kLate && !busy.contains(share->id);
  });
  return triers;
}

// `suspects` are those that have no owner that can stay. They are dealt out, so that the next crash
// has few of them in common with the last.
void Trials::PlanTrials(std::vector<int32_t> suspects) {
  if (suspects.empty()) {
    return;
  }
  const std::vector<Share*> triers = FindTriers();
  const auto trial_size = [&](int32_t index) {
    return plan_.hints.failures->suspects().TrialSize({plan_.topic.id, index}, triers.size());
  };
  // The suspects with a limited trial size that one node tries, and the smallest such size.
  struct Trial {
    size_t count = 0;
    size_t size = SIZE_MAX;

    bool Admits(size_t added) const { return added == SIZE_MAX || count < std::min(size, added); }
    void Add(size_t added) { *this = {count + (added == SIZE_MAX ? 0 : 1), std::min(size, added)}; }
  };
  std::vector<Trial> trials(triers.size());
  for (size_t i = 0; i < triers.size(); ++i) {
    for (const int32_t index : triers[i]->trials) {
      trials[i].Add(trial_size(index));
    }
  }
  const auto order = [&](size_t i) {
    return std::pair(!triers[i]->has_room(), triers[i]->trials.size());
  };
  std::ranges::stable_sort(suspects, std::greater<>(),
                           [this](int32_t index) { return plan_.CrashCount(index); });
  for (const int32_t index : suspects) {
    const bool is_culprit = plan_.IsCulprit(index);
    const size_t size = is_culprit ? 0 : trial_size(index);
    std::optional<size_t> best;
    for (size_t i = 0; i < triers.size(); ++i) {
      if (trials[i].Admits(size) && !triers[i]->HasDeclined(index) &&
          (!best.has_value() || order(i) < order(*best))) {
        best = i;
      }
    }
    if (best.has_value()) {
      trials[*best].Add(size);
      plan_.causes[index] = MoveCause::kTrial;
      plan_.Add(index, *triers[*best], std::nullopt);
    } else {
      plan_.result.held_back[index] =
          is_culprit ? v1::PartitionOwner::STATE_PARKED : v1::PartitionOwner::STATE_SUSPECT;
      plan_.LeaveWithClaimant(index);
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
  const bool was_emptied = plan_.hints.load.has_value() && node->is_proven;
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
    // Each attempt uses another partition, because the fault can be in the last one.
    const auto offer =
        giver->offers.end() - 1 - node->history->failed_attempts % std::ssize(giver->offers);
    const int32_t index = -offer->second;
    giver->offers.erase(offer);
    giver->movable.erase({MoveCost::kOpen, -index});
    giver->movable.erase({MoveCost::kBlamed, -index});
    plan_.ChangeCount(*giver, index, -1);
    plan_.causes[index] = MoveCause::kProbe;
    plan_.Add(index, *node, std::nullopt);
  }
}

}  // namespace kvorum::shards
