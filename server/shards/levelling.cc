#include "server/shards/levelling.h"

#include <algorithm>
#include <cmath>
#include <functional>
#include <numeric>
#include <utility>

#include "server/base/check.h"
#include "server/commands/claims/hand_over.h"

namespace kvorum::shards {
namespace {

constexpr double kUseTolerance = 0.10;  // a node within this distance of its share is left alone
constexpr double kSufficientGain = 0.05;
// A lower factor moves partitions for swings of a minute, and a higher one leaves real peaks.
constexpr double kSwingFactor = 2.3;

// Returns the standard deviation of a node's short-term use.
double SwingOf(const Share& share) {
  return std::sqrt(std::max(share.variance, 0.0)) / static_cast<double>(share.fair_weight);
}

}  // namespace

// A tenth of the mean is added to each rate, so that idle partitions spread too.
void Levelling::FindWeights() {
  plan_.weights.assign(plan_.owners.size(), kMeanWeight);
  if (!plan_.hints.load.has_value()) {
    return;
  }
  const LoadHints& load = *plan_.hints.load;
  KVORUM_CHECK(load.rates.size() <= plan_.weights.size(), "topic {} has {} rates for {} partitions",
               plan_.topic.id, load.rates.size(), plan_.weights.size());
  const double mean =
      std::accumulate(load.rates.begin(), load.rates.end(), 0.0) / plan_.topic.partition_count();
  if (!std::isnormal(mean)) {
    return;
  }
  constexpr double kWeightOfMean = kMeanWeight / 1.1;
  for (size_t index = 0; index < load.rates.size(); ++index) {
    plan_.weights[index] = std::llround(kWeightOfMean * (load.rates[index] / mean + 0.1));
    plan_.variances.push_back(
        std::pow(kWeightOfMean * (std::sqrt(load.variances[index]) / mean), 2));
  }
}

void Levelling::FindFairWeights(const std::vector<int32_t>& orphans) {
  std::vector<double> capacities;
  Weight total = 0;
  for (const auto& [id, share] : plan_.shares) {
    if (share.takes) {
      capacities.push_back(share.capacity);
      total += share.weight;
    }
  }
  if (capacities.empty()) {
    return;
  }
  for (const int32_t index : orphans) {
    KVORUM_CHECK(plan_.owners[index] == kNoOwner, "the orphan {} of topic {} has an owner", index,
                 plan_.topic.id);
    total += plan_.weights[index];
  }
  double level =
      static_cast<double>(total) / std::accumulate(capacities.begin(), capacities.end(), 0.0);
  if (plan_.hints.load.has_value()) {
    std::vector<int32_t> partitions = orphans;
    for (int32_t index = 0; index < plan_.topic.partition_count(); ++index) {
      const Share* owner = plan_.FindShare(plan_.owners[index], plan_.tenures[index].holder);
      if (owner != nullptr && owner->takes) {
        partitions.push_back(index);
      }
    }
    level = LevelWithoutOversized(std::move(partitions), std::move(capacities));
  }
  for (auto& [id, share] : plan_.shares) {
    share.fair_weight = std::max<Weight>(std::llround(level * share.capacity), 1);
  }
}

// Returns the weight for one unit of capacity. A partition that exceeds a whole share is left out
// together with a node, because the other nodes could otherwise never reach their shares.
double Levelling::LevelWithoutOversized(std::vector<int32_t> partitions,
                                        std::vector<double> capacities) {
  const auto weight_of = [this](int32_t index) {
    return static_cast<double>(plan_.weights[index]);
  };
  double weight = 0;
  for (const int32_t index : partitions) {
    weight += weight_of(index);
  }
  double capacity = std::accumulate(capacities.begin(), capacities.end(), 0.0);
  const ptrdiff_t count = std::min(std::ssize(partitions), std::ssize(capacities));
  // The loop below usually ends at the first partition, so a heap is cheaper than sorting.
  const auto order = [this](int32_t index) { return std::pair(plan_.weights[index], -index); };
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
      plan_.result.oversized.push_back(partitions.front());
    }
    std::ranges::pop_heap(partitions, {}, order);
    partitions.pop_back();
    weight -= heaviest;
    capacity -= capacities[i];
  }
  return weight / capacity;
}

void Levelling::Level() {
  if (plan_.hints.load.has_value()) {
    LevelByLoad();
  } else {
    while (!plan_.hints.delays_levelling && LevelOnce()) {
    }
  }
  if (!plan_.hints.delays_levelling) {
    EnforceLimits();
  }
}

// These moves need no budget, and can go to nodes on probation.
void Levelling::EnforceLimits() {
  for (auto& [id, from] : plan_.shares) {
    while (from.takes && from.count > from.limit && !from.movable.empty()) {
      Share* to = FindReceiver(plan_.takers);
      to = to == nullptr ? FindReceiver(plan_.reserves) : to;
      if (to == nullptr) {
        return;
      }
      MoveToLevel(TakeCheapest(from, to->id), from, *to, std::nullopt);
    }
  }
}

// Returns the node with the most room, or null. A node that declines partitions takes none from a
// working one, and later only one at a time.
Share* Levelling::FindReceiver(const Shares& shares) {
  const auto smallest = std::ranges::find_if(shares, [](const Share* share) {
    return share->has_room() && share->declined == nullptr &&
           (!share->is_failing() || share->count + share->count_elsewhere == 0);
  });
  return smallest == shares.end() ? nullptr : *smallest;
}

// Moves one partition from the largest share to the smallest, if that evens out the topic, or else
// the nodes' totals. REQUIRES: all weights are equal.
bool Levelling::LevelOnce() {
  KVORUM_CHECK(!plan_.hints.load.has_value(), "topic {} is levelled by count although it has loads",
               plan_.topic.id);
  Share* to = FindReceiver(plan_.takers);
  if (to == nullptr) {
    return false;
  }
  // A very small node keeps its only partition, because it would be given another one to try.
  const auto largest =
      std::find_if(plan_.takers.rbegin(), plan_.takers.rend(), [to](const Share* share) {
        return !share->movable.empty() && (share->count > 1 || to->count == 0);
      });
  if (largest == plan_.takers.rend()) {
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

void Levelling::MoveToLevel(int32_t index, Share& from, Share& to, std::optional<MoveCost> cost) {
  if (from.id == PlannedOwner(plan_.topic.partitions.Find(index).value())) {
    plan_.causes[index] = MoveCause::kLevelling;
  }
  plan_.ChangeCount(from, index, -1);
  plan_.Add(index, to, cost);
}

// Prefers to cancel a move in the opposite direction.
int32_t Levelling::TakeCheapest(Share& from, BrokerId to) {
  KVORUM_CHECK(!from.movable.empty(), "node {} has no partition to give", from.id);
  for (std::vector<int32_t>& moves = plan_.cancellable[{from.id, to}]; !moves.empty();
       moves.pop_back()) {
    if (from.movable.erase({MoveCost::kUnclaimed, -moves.back()}) > 0) {
      return moves.back();
    }
  }
  return -from.movable.extract(from.movable.begin()).value().second;
}

void Levelling::LevelByLoad() {
  MoveBudget& budget = plan_.result.budget.emplace(plan_.hints.load->budget);
  std::set<std::pair<double, BrokerId>> by_use;
  for (const Share* share : plan_.takers) {
    by_use.emplace(share->Use(), share->id);
    if (share->history != nullptr && !share->history->is_adopted) {
      budget.AddNode(share->epoch(),
                     plan_.topic.partition_count() * share->capacity / plan_.total_capacity);
    }
  }
  if (plan_.hints.delays_levelling) {
    return;
  }
  // Otherwise the noise in a new leader's estimates would move partitions after each failover.
  const double tolerance = kUseTolerance / plan_.hints.load->confidence;
  for (Share* to = FindReceiver(plan_.takers); to != nullptr && !by_use.empty();
       to = FindReceiver(plan_.takers)) {
    Share& from = plan_.shares.at(by_use.extract(std::prev(by_use.end())).value().second);
    if (from.Use() <= 1 + tolerance && (from.Use() <= to->Use() || to->Use() >= 1 - tolerance)) {
      break;
    }
    // A difference that is within the usual swings of the two nodes does not pay for a move.
    if (from.Use() <= 1 + std::max(tolerance, kSwingFactor * SwingOf(from)) &&
        to->Use() >= 1 - std::max(tolerance, kSwingFactor * SwingOf(*to))) {
      continue;
    }
    const std::optional<std::pair<MoveCost, int32_t>> move = FindBestMove(from, *to);
    if (!move.has_value()) {
      continue;
    }
    if (move->first != MoveCost::kUnassigned && !budget.Spend()) {
      plan_.result.awaits_budget = true;
      return;
    }
    by_use.erase({to->Use(), to->id});
    from.movable.erase(*move);
    MoveToLevel(-move->second, from, *to, std::nullopt);
    by_use.emplace(from.Use(), from.id);
    by_use.emplace(to->Use(), to->id);
  }
  // A node that cannot receive partitions now still needs its moves.
  if (std::ranges::none_of(plan_.takers, [](const Share* share) {
        return share->declined != nullptr || share->is_failing();
      })) {
    budget.NoteLevel();
  }
}

// Returns the member of `from.movable` whose move gives the two nodes the lowest peak, unless the
// gain is too small to outlast the noise.
std::optional<std::pair<MoveCost, int32_t>> Levelling::FindBestMove(const Share& from,
                                                                    const Share& to) const {
  std::optional<std::pair<MoveCost, int32_t>> best;
  double lowest_peak = from.Use();
  for (const auto& [cost, negated_index] : from.movable) {
    const Weight weight = plan_.weights[-negated_index];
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
