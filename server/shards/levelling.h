#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "server/shards/owner_plan.h"

namespace kvorum::shards {

// Weighs partitions, and evens out their number or their load (metadata rules X3 and X14). Lives
// for one call of AssignOwners.
class Levelling {
 public:
  explicit Levelling(OwnerPlan& plan) : plan_(plan) {}

  void FindWeights();
  // REQUIRES: all partitions but `orphans` and the suspects have their planned owners.
  void FindFairWeights(const std::vector<int32_t>& orphans);
  void Level();

 private:
  double LevelWithoutOversized(std::vector<int32_t> partitions, std::vector<double> capacities);
  static Share* FindReceiver(const Shares& shares);
  void EnforceLimits();
  bool LevelOnce();
  void LevelByLoad();
  std::optional<std::pair<MoveCost, int32_t>> FindBestMove(const Share& from,
                                                           const Share& to) const;
  void MoveToLevel(int32_t index, Share& from, Share& to, std::optional<MoveCost> cost);
  int32_t TakeCheapest(Share& from, BrokerId to);

  OwnerPlan& plan_;
};

}  // namespace kvorum::shards
