#include "client/common/balance/planner.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "client/common/balance/layout.h"

namespace kvorum::balance {
namespace {

size_t WantedFactor(const Partition& partition) {
  return partition.factor > 0 ? static_cast<size_t>(partition.factor) : partition.replicas.size();
}

// Returns the most urgent goal that `partition` violates, or nullopt if it needs no repair.
std::optional<Goal> RepairGoal(const Layout& layout, const Partition& partition) {
  const auto has = [&](Role role) {
    return std::any_of(partition.replicas.begin(), partition.replicas.end(),
                       [&](int32_t index) { return layout.broker(index).role == role; });
  };
  if (has(Role::kLost)) {
    return Goal::kHeal;
  }
  if (has(Role::kRemoving)) {
    return Goal::kRemove;
  }
  return WantedFactor(partition) == partition.replicas.size() ? std::nullopt
                                                              : std::optional(Goal::kFactor);
}

void Drop(Replicas& replicas, int32_t index) {
  replicas.erase(std::find(replicas.begin(), replicas.end(), index));
}

// Replaces all dead replicas on leaving brokers, or else one live replica.
Replicas ReplaceLeaving(const Layout& layout, const Partition& partition, Obstacle& obstacle) {
  Replicas target = partition.replicas;
  for (const bool is_live : {false, true}) {
    for (const int32_t from : partition.replicas) {
      if (!layout.IsLeaving(from) || Has(partition.in_sync, from) != is_live ||
          (is_live && target != partition.replicas)) {
        continue;
      }
      if (target.size() > WantedFactor(partition)) {
        Drop(target, from);
        continue;
      }
      const int32_t to =
          layout.ChooseDestination(partition, target, from, layout.broker(from).consent, obstacle);
      std::replace(target.begin(), target.end(), from, to == kNoBroker ? from : to);
    }
  }
  return target;
}

// Adds or drops one replica. Surplus replicas that are out of sync are dropped together.
Replicas ChangeFactor(const Layout& layout, const Partition& partition, Obstacle& obstacle) {
  Replicas target = partition.replicas;
  if (target.size() < WantedFactor(partition)) {
    const int32_t to =
        layout.ChooseDestination(partition, target, kNoBroker, partition.consent, obstacle);
    if (to != kNoBroker) {
      target.push_back(to);
    }
    return target;
  }
  const auto rank = [&](int32_t index) {
    return std::tuple(!Has(partition.in_sync, index), layout.Crowding(target, index, index),
                      index != target.front(), layout.Fill(index));
  };
  do {
    Drop(target, *std::max_element(target.begin(), target.end(),
                                   [&](int32_t a, int32_t b) { return rank(a) < rank(b); }));
  } while (target.size() > std::max(WantedFactor(partition), partition.in_sync.size()));
  return target;
}

void Repair(Layout& layout, int32_t index) {
  const Partition& partition = layout.partition(index);
  while (const std::optional<Goal> goal = RepairGoal(layout, partition)) {
    Obstacle obstacle = Obstacle::kHeld;
    Replicas target = partition.replicas;
    if (!partition.is_held) {
      target = goal == Goal::kFactor ? ChangeFactor(layout, partition, obstacle)
                                     : ReplaceLeaving(layout, partition, obstacle);
    }
    const auto is_behind = [&](int32_t replica) {
      return Has(partition.replicas, replica) && !Has(partition.in_sync, replica);
    };
    if (target.size() < partition.replicas.size() &&
        std::any_of(target.begin(), target.end(), is_behind)) {
      obstacle = Obstacle::kOutOfSync;  // such a move would wait for the kept replicas
      target = partition.replicas;
    }
    if (target == partition.replicas) {
      layout.plan().blocked.push_back({index, obstacle});
      return;
    }
    layout.Apply(index, target, *goal);
  }
}

}  // namespace

MovePlan PlanMoves(Cluster cluster) {
  Layout layout(std::move(cluster));
  // Within a goal, large partitions come first because they are the hardest to fit.
  std::vector<std::tuple<Goal, size_t, int64_t, int32_t>> repairs;
  for (int32_t i = 0; i < layout.partition_count(); ++i) {
    const Partition& partition = layout.partition(i);
    if (const std::optional<Goal> goal = RepairGoal(layout, partition)) {
      repairs.emplace_back(*goal, partition.in_sync.size(), -partition.bytes, i);
    }
  }
  std::sort(repairs.begin(), repairs.end());
  for (const auto& repair : repairs) {
    Repair(layout, std::get<3>(repair));
  }
  if (layout.cluster().rebalance.has_value()) {
    Rebalance(layout);
  }
  return std::move(layout.plan());
}

}  // namespace kvorum::balance
