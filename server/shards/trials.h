#pragma once

#include <vector>

#include "server/shards/owner_plan.h"

namespace kvorum::shards {

// Lets nodes try suspects, and gives new nodes a first partition (metadata rules X11 and X12).
// Lives for one call of AssignOwners.
class Trials {
 public:
  explicit Trials(OwnerPlan& plan) : plan_(plan) {}

  void PlanTrials(std::vector<int32_t> suspects);
  void GiveFirstPartitions();

 private:
  std::vector<Share*> FindTriers();
  bool NeedsFirstPartition(const Share& share) const;
  Share* FindGiver();

  OwnerPlan& plan_;
};

}  // namespace kvorum::shards
