// Measures the CPU time of a full rebalance plan, and how many bytes it moves.

#include <benchmark/benchmark.h>

#include "tests/unit/balance/grown_cluster.h"

namespace kvorum::balance {
namespace {

void PlanRebalance(benchmark::State& state) {
  const Cluster cluster = GrownCluster(static_cast<int>(state.range(0)), /*seed=*/1);
  MovePlan plan;
  while (state.KeepRunning()) {
    plan = PlanMoves(cluster);
  }
  state.counters["moves"] = static_cast<double>(plan.moves.size());
  state.counters["bytes_over_lower_bound"] = CopiedOverLowerBound(cluster, plan);
}
BENCHMARK(PlanRebalance)->Arg(20'000)->Arg(200'000)->Unit(benchmark::kMillisecond);

}  // namespace
}  // namespace kvorum::balance

BENCHMARK_MAIN();
