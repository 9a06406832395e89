// Measures the CPU time of a full rebalance plan, how many bytes it moves, and the longest time
// for which balancing holds the node loop.

#include <benchmark/benchmark.h>

#include <chrono>

#include "tests/unit/balance/balance_fixture.h"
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
