#include "client/common/balance/planner.h"

#include <iterator>

#include "client/common/balance/layout.h"
#include "client/common/balance/leaders.h"
#include "client/common/balance/rebalance.h"
#include "client/common/balance/repair.h"
#include "client/common/balance/steps.h"

namespace kvorum::balance {
namespace {

// Returns true if a partition can keep its target from the resumed plan. A rebalance waits for a
// destination that is restarting, whereas a repair looks for another one.
bool IsStillPossible(const Layout& layout, const Partition& partition) {
  // The replicas to drop are chosen again, because they depend on which ones are in sync.
  if (partition.intended.size() < partition.replicas.size()) {
    return false;
  }
  const bool can_wait = !NeedsRepair(layout, partition, partition.replicas);
  return std::ranges::all_of(partition.intended, [&](int32_t to) {
    const std::optional<Obstacle> obstacle = layout.CheckReceives(partition, to);
    return Has(partition.replicas, to) || !obstacle.has_value() ||
           (can_wait && layout.IsEligible(partition.topic, to) &&
            (obstacle == Obstacle::kNoSizes || layout.broker(to).role == Role::kAbsent));
  });
}

std::vector<int32_t> AwaitedBrokers(const Layout& layout) {
  const Cluster& cluster = layout.cluster();
  std::vector<int32_t> awaited;
  for (int32_t i = 0; cluster.rebalance.has_value() && i < std::ssize(cluster.brokers); ++i) {
    const Broker& broker = cluster.brokers[i];
    if (broker.role == Role::kAbsent || layout.LacksRack(i) ||
        (broker.role == Role::kActive && broker.capacity == 0 && !cluster.rebalance->by_count)) {
      awaited.push_back(i);
    }
  }
  return awaited;
}

void Search(Layout& layout, MovePlan& plan) {
  const bool rebalances = layout.cluster().rebalance.has_value() && plan.awaited.empty();
  if (rebalances) {
    Rebalance(layout, plan.shortfalls);
    const std::vector<Shortfall> of_leaders = SpreadLeaders(layout);
    plan.shortfalls.insert(plan.shortfalls.end(), of_leaders.begin(), of_leaders.end());
    return;
  }
  if (layout.HasChanges() && plan.without_rack.empty()) {  // shares depend on the racks
    SpreadPlannedCopies(layout);
  }
  if (plan.blocked.empty() && plan.awaited.empty()) {
    SpreadLeaders(layout);
  }
}

}  // namespace

MovePlan PlanMoves(const Cluster& cluster) {
  Layout layout(cluster);
  for (int32_t i = 0; i < layout.partition_count(); ++i) {
    if (IsStillPossible(layout, layout.partition(i))) {
      layout.SetTarget(i, layout.partition(i).intended);
    }
  }
  MovePlan plan;
  plan.blocked = Repair(layout);
  plan.awaited = AwaitedBrokers(layout);
  std::ranges::copy_if(layout.active(), std::back_inserter(plan.without_rack),
                       [&](int32_t broker) { return layout.LacksRack(broker); });
  if (!cluster.resumes) {
    Search(layout, plan);
  }
  plan.moves = StepsToTargets(layout);
  plan.loads = layout.loads();
  return plan;
}

}  // namespace kvorum::balance
