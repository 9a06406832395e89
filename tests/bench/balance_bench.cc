// Measures the results of executed operations, the CPU time of a full plan, and the longest time
// for which balancing holds the node loop.

#include <benchmark/benchmark.h>

#include <chrono>

#include "tests/unit/balance/balance_fixture.h"
#include "tests/unit/balance/grown_cluster.h"
#include "tests/unit/balance/scenarios.h"

namespace kvorum::balance {
namespace {

// Reports the worst value of each measure over 20 seeds. ScenarioResult explains them.
void ExecuteScenario(benchmark::State& state) {
  const controller::Scenario& scenario = controller::kScenarios.at(state.range(0));
  controller::ScenarioResult worst;
  for (uint64_t seed = 1; state.KeepRunning(); ++seed) {
    controller::ScenarioRun(scenario, seed, worst).Execute();
  }
  state.SetLabel(scenario.name);
  state.counters = {{"least_bytes", worst.least_bytes},
                    {"most_bytes", worst.most_bytes},
                    {"replicas_off_share", worst.replicas_off_share},
                    {"extra_leaders", worst.extra_leaders},
                    {"writes", worst.writes},
                    {"copied_over_dry_run", worst.copied_over_dry_run},
                    {"copied_over_needed", worst.copied_over_needed},
                    {"copied_over_gained", worst.copied_over_gained},
                    {"copied_over_stored", worst.copied_over_stored},
                    {"fullest_disk", worst.fullest_disk},
                    {"weakened_racks", worst.weakened_racks},
                    {"unreached", worst.unreached},
                    {"second_changes", worst.second_changes}};
}
BENCHMARK(ExecuteScenario)
    ->DenseRange(0, controller::kScenarios.size() - 1)
    ->Iterations(20)
    ->Unit(benchmark::kMillisecond);

void PlanRebalance(benchmark::State& state) {
  const Cluster cluster = GrownCluster(static_cast<int>(state.range(0)), /*seed=*/1,
                                       static_cast<int>(state.range(1)), state.range(2) != 0);
  MovePlan plan;
  while (state.KeepRunning()) {
    plan = PlanMoves(cluster);
  }
  state.counters["moves"] = static_cast<double>(plan.moves.size());
  state.counters["bytes_over_lower_bound"] = CopiedOverLowerBound(cluster, plan);
}
BENCHMARK(PlanRebalance)
    ->ArgNames({"partitions", "per_topic", "random"})
    ->Args({20'000, 50, 0})
    ->ArgsProduct({{200'000}, {1, 50, 10'000}, {0, 1}})
    ->Unit(benchmark::kMillisecond);

// Times each call that the node loop makes during a removal and a rebalance of 33 brokers.
class LoopTimer : public controller::BalanceFixture {
 public:
  void Measure(benchmark::State& state) {
    SetUp();
    for (int32_t id = 1; id <= 33; ++id) {
      AddBroker(id, std::to_string(id % 3), 1'000'000 * kMegabyte);
    }
    for (int64_t i = 0; i < state.range(0) / 10'000; ++i) {
      AddTopic(fmt::format("t{}", i), "partition_count: 10000 replication_factor: 3");
    }
    std::vector<std::function<void()>> background;
    controller().balance().SetBackground([&](const auto& work, const auto& then) {
      background.push_back([=, this] {
        work();
        then(now);
      });
    });
    const auto time = [&](const char* name, const auto& call) {
      const auto start = std::chrono::steady_clock::now();
      call();
      const std::chrono::duration<double, std::milli> spent =
          std::chrono::steady_clock::now() - start;
      state.counters[name] = std::max(state.counters[name].value, spent.count());
    };
    time("request_ms", [&] { Alter("remove_brokers { broker_ids: 1 }").IgnoreError(); });
    time("request_ms", [&] { Alter("action: ACTION_REBALANCE").IgnoreError(); });
    for (int i = 0; i < 20; ++i) {
      Tick();
      for (const auto& job : std::exchange(background, {})) {
        job();
      }
      time("apply_round_ms", [&] { controller().balance().HandleTimer(now); });
      state.counters["moves"] =
          std::max(state.counters["moves"].value, static_cast<double>(Reassigning()));
    }
    time("snapshot_ms", [&] { controller().balance().Describe(now, {}, [](const auto&) {}); });
  }

 private:
  void TestBody() override {}
};

void HoldLoop(benchmark::State& state) {
  while (state.KeepRunning()) {
    LoopTimer().Measure(state);
  }
}
BENCHMARK(HoldLoop)->Arg(200'000)->Iterations(1)->Unit(benchmark::kSecond);

}  // namespace
}  // namespace kvorum::balance

BENCHMARK_MAIN();
