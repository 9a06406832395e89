#include "client/common/balance/repair.h"

#include <algorithm>
#include <optional>
#include <tuple>

namespace kvorum::balance {
namespace {

// Drops surplus replicas. Those that are leaving go first, then those that are out of sync, and
// then those on ineligible brokers.
std::optional<Obstacle> LowerFactor(Layout& layout, int32_t index) {
  const Partition& partition = layout.partition(index);
  const auto is_behind = [&](int32_t replica) { return !Has(partition.in_sync, replica); };
  Replicas target = layout.target(index);
  const auto rank = [&](int32_t replica) {
    return std::tuple(layout.IsLeaving(replica), is_behind(replica),
                      !layout.IsEligible(partition.topic, replica),
                      layout.Crowding(target, replica, replica), replica != target.front(),
                      layout.Fill(partition.topic, replica));
  };
  while (target.size() > WantedFactor(partition)) {
    target.erase(std::ranges::max_element(target, {}, rank));
  }
  if (std::ranges::any_of(
          target, [&](int32_t kept) { return is_behind(kept) && !layout.IsLeaving(kept); })) {
    return Obstacle::kOutOfSync;  // the move would wait for the kept replicas
  }
  layout.SetTarget(index, target);
  return std::nullopt;
}

std::optional<Obstacle> RaiseFactor(Layout& layout, int32_t index) {
  for (Replicas target = layout.target(index);
       target.size() < WantedFactor(layout.partition(index));) {
    Obstacle obstacle{};
    target.push_back(layout.ChooseDestination(index, kNoBroker, obstacle));
    if (target.back() == kNoBroker) {
      return obstacle;
    }
    layout.SetTarget(index, target);
  }
  return std::nullopt;
}

// Dead replicas come first, in case there are too few destinations for all.
std::optional<Obstacle> ReplaceLeaving(Layout& layout, int32_t index) {
  Replicas replicas = layout.target(index);
  std::stable_partition(replicas.begin(), replicas.end(), [&](int32_t replica) {
    return !Has(layout.partition(index).in_sync, replica);
  });
  std::optional<Obstacle> found;
  for (const int32_t from : replicas) {
    if (!layout.IsLeaving(from)) {
      continue;
    }
    Obstacle obstacle{};
    if (const int32_t to = layout.ChooseDestination(index, from, obstacle); to != kNoBroker) {
      layout.Replace(index, from, to);
    } else {
      found = obstacle;
    }
  }
  return found;
}

std::optional<Obstacle> RepairPartition(Layout& layout, int32_t index) {
  if (layout.partition(index).is_held) {
    return Obstacle::kHeld;
  }
  if (layout.target(index).size() > WantedFactor(layout.partition(index))) {
    if (const std::optional<Obstacle> obstacle = LowerFactor(layout, index)) {
      return obstacle;
    }
  }
  const std::optional<Obstacle> obstacle = ReplaceLeaving(layout, index);
  return obstacle.has_value() ? obstacle : RaiseFactor(layout, index);
}

}  // namespace

bool NeedsRepair(const Layout& layout, const Partition& partition, const Replicas& replicas) {
  return replicas.size() != WantedFactor(partition) ||
         std::ranges::any_of(replicas, [&](int32_t replica) { return layout.IsLeaving(replica); });
}

std::vector<Blocked> Repair(Layout& layout) {
  // The weakest partitions choose first, and then the large ones, which are the hardest to fit.
  std::vector<std::tuple<size_t, int64_t, int32_t>> repairs;
  for (int32_t i = 0; i < layout.partition_count(); ++i) {
    const Partition& partition = layout.partition(i);
    if (NeedsRepair(layout, partition, layout.target(i))) {
      repairs.emplace_back(partition.in_sync.size(), -partition.bytes, i);
    }
  }
  std::sort(repairs.begin(), repairs.end());
  std::vector<Blocked> blocked;
  for (const auto& [in_sync, size, index] : repairs) {
    if (const std::optional<Obstacle> obstacle = RepairPartition(layout, index)) {
      blocked.push_back({index, *obstacle});
    }
  }
  return blocked;
}

}  // namespace kvorum::balance
