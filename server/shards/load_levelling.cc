// The part of OwnerPlanner that weighs partitions, and evens out their weight (metadata rule X14).

#include <algorithm>
#include <cmath>
#include <functional>
#include <numeric>
#include <utility>

#include "server/metadata/claims/hand_over.h"
#include "server/shards/owner_planner.h"

namespace kvorum::shards {
namespace {

constexpr double kUseTolerance = 0.10;  // a node within this distance of its share is left alone
constexpr double kSufficientGain = 0.05;

}  // namespace

// The added constants spread idle partitions, and level a quiet service by count.
void OwnerPlanner::FindWeights() {
  weights_.assign(owners_.size(), kMeanWeight);
  if (!hints_.load.has_value()) {
    return;
  }
  const std::vector<double>& rates = hints_.load->rates;
  const double mean = std::accumulate(rates.begin(), rates.end(), 0.0) / topic_.partition_count();
  const double base = mean / 10 + 1;
  std::ranges::transform(rates, weights_.begin(), [&](double rate) {
    return std::llround(kMeanWeight * (rate + base) / (mean + base));
  });
}

void OwnerPlanner::FindFairWeights(const std::vector<int32_t>& orphans) {
  std::vector<double> capacities;
  Weight total = 0;
  for (const auto& [id, share] : shares_) {
    total_capacity_ += share.takes || share.is_reserve ? share.capacity : 0;
    if (share.takes) {
      capacities.push_back(share.capacity);
      total += share.weight;
    }
  }
  if (capacities.empty()) {
    return;
  }
  for (const int32_t index : orphans) {
    total += weights_[index];
  }
  double level =
      static_cast<double>(total) / std::accumulate(capacities.begin(), capacities.end(), 0.0);
  if (hints_.load.has_value()) {
    std::vector<int32_t> partitions = orphans;
    for (int32_t index = 0; index < topic_.partition_count(); ++index) {
      const Share* owner = FindShare(owners_[index], tenures_[index].holder);
      if (owner != nullptr && owner->takes) {
        partitions.push_back(index);
      }
    }
    level = LevelWithoutOversized(std::move(partitions), std::move(capacities));
  }
  for (auto& [id, share] : shares_) {
    share.fair_weight = std::max<Weight>(std::llround(level * share.capacity), 1);
  }
}

// Returns the weight for one unit of capacity. A partition that exceeds a whole share is left out
// together with a node, because the other nodes could otherwise never reach their shares.
double OwnerPlanner::LevelWithoutOversized(std::vector<int32_t> partitions,
                                           std::vector<double> capacities) {
  const auto weight_of = [this](int32_t index) { return static_cast<double>(weights_[index]); };
  double weight = 0;
  for (const int32_t index : partitions) {
    weight += weight_of(index);
  }
  double capacity = std::accumulate(capacities.begin(), capacities.end(), 0.0);
  const ptrdiff_t count = std::min(std::ssize(partitions), std::ssize(capacities));
  // The loop below usually ends at the first partition, so a heap is cheaper than sorting.
  const auto order = [this](int32_t index) { return std::pair(weights_[index], -index); };
  std::ranges::make_heap(partitions, {}, order);
  std::ranges::sort(capacities, std::greater<>());
  const double whole_level = weight / capacity;
  for (ptrdiff_t i = 0; i + 1 < count; ++i) {
    const double heaviest = weight_of(partitions.front());
    if (heaviest <= capacities[i] * weight / capacity) {
      break;
    }
    // With more nodes than partitions, ordinary ones exceed a share too. They are not reported.
    if (heaviest > (1 + kUseTolerance) * std::max(capacities[i] * whole_level, 1.0 * kMeanWeight)) {
      result_.oversized.push_back(partitions.front());
    }
    std::ranges::pop_heap(partitions, {}, order);
    partitions.pop_back();
    weight -= heaviest;
    capacity -= capacities[i];
  }
  return weight / capacity;
}

void OwnerPlanner::LevelByLoad() {
  MoveBudget& budget = result_.budget.emplace(hints_.load->budget);
  std::set<std::pair<double, BrokerId>> by_use;
  for (const Share* share : takers_) {
    by_use.emplace(share->Use(), share->id);
    if (share->history != nullptr && !share->history->is_adopted) {
      budget.AddNode(share->epoch(), topic_.partition_count() * share->capacity / total_capacity_);
    }
  }
  if (hints_.delays_levelling) {
    return;
  }
  // Otherwise the noise in a new leader's estimates would move partitions after each failover.
  const double tolerance = kUseTolerance / hints_.load->confidence;
  for (Share* to = FindReceiver(); to != nullptr && !by_use.empty(); to = FindReceiver()) {
    Share& from = shares_.at(by_use.extract(std::prev(by_use.end())).value().second);
    if (from.Use() <= 1 + tolerance && (from.Use() <= to->Use() || to->Use() >= 1 - tolerance)) {
      break;
    }
    const std::optional<std::pair<MoveCost, int32_t>> move = FindBestMove(from, *to);
    if (!move.has_value()) {
      continue;
    }
    if (move->first != MoveCost::kUnassigned && !budget.Spend()) {
      return;
    }
    by_use.erase({to->Use(), to->id});
    from.movable.erase(*move);
    MoveToLevel(-move->second, from, *to, std::nullopt);
    by_use.emplace(from.Use(), from.id);
    by_use.emplace(to->Use(), to->id);
  }
  // A node that cannot receive partitions now still needs its moves.
  if (std::ranges::none_of(takers_, [](const Share* share) {
        return share->declined != nullptr || share->is_failing();
      })) {
    budget.NoteLevel();
  }
}

// Returns the member of `from.movable` whose move gives the two nodes the lowest peak, unless the
// gain is too small to outlast the noise.
std::optional<std::pair<OwnerPlanner::MoveCost, int32_t>> OwnerPlanner::FindBestMove(
    const Share& from, const Share& to) const {
  std::optional<std::pair<MoveCost, int32_t>> best;
  double lowest_peak = from.Use();
  for (const auto& [cost, negated_index] : from.movable) {
    const Weight weight = weights_[-negated_index];
    const double peak = std::max(from.Use(-weight), to.Use(weight));
    const double gain = std::min(kSufficientGain, (from.Use() - from.Use(-weight)) / 2);
    if (cost != MoveCost::kHandingOver && peak < lowest_peak && peak <= from.Use() - gain) {
      best = {cost, negated_index};
      lowest_peak = peak;
    }
  }
  return best;
}

}  // namespace kvorum::shards
