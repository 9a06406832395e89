// Measures the load that the heartbeats of many brokers put on the leader.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <thread>
#include <vector>

#include "kvorum/v1/broker.grpc.pb.h"
#include "server/base/check.h"
#include "tests/bench/load.h"
#include "tests/bench/thread_costs.h"
#include "tests/integration/fake_broker.h"

namespace kvorum::bench {
namespace {

void Run(int count, int seconds) {
  constexpr std::chrono::nanoseconds kInterval = std::chrono::seconds(2);
  testing::Cluster cluster({.run_flags = {"--broker-session-timeout-ms", "600000"}});
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  const auto client = cluster.MakeClient();
  std::vector<v1::HeartbeatRequest> beats(count);
  for (int id = 0; id < count; ++id) {
    testing::FakeBroker broker(*client, id);
    KVORUM_CHECK(broker.Register(), "broker {} cannot register", id);
    int64_t applied = broker.epoch() + 1;
    for (bool is_fenced = true; is_fenced;) {
      const v1::HeartbeatResponse answer = broker.Heartbeat(applied).value();
      is_fenced = answer.is_fenced();
      applied = answer.header().committed().offset();
    }
    beats[id].set_broker_id(id);
    beats[id].set_broker_epoch(broker.epoch());
    beats[id].set_applied_offset(applied);
  }
  const ThreadMeter meter(cluster.process(leader).pid());
  const auto begin = Tally::Clock::now();
  // Heartbeats are evenly spread, like those of real brokers, so each wakes the leader separately.
  const LoadResult result = RunCalls<v1::BrokerService, v1::HeartbeatResponse>(
      {cluster.endpoint(leader)},
      {.in_flight = 16, .warm_up = {}, .duration = std::chrono::seconds(seconds)},
      [&](auto& stub, auto& context, auto& queue, uint64_t n) {
        std::this_thread::sleep_until(begin + kInterval * static_cast<int64_t>(n) / count);
        return stub.AsyncHeartbeat(&context, beats[n % count], &queue);
      });
  const double cpu_us = meter.ReadTotal().cpu_us;
  fmt::print("{:>8}{:>14}{:>8}{:>13}{:>13}\n{:>8}{:>14.0f}{:>8}{:>13.1f}{:>13.1f}\n", "brokers",
             "heartbeats/s", "errors", "CPU us each", "% of a core", count, result.per_second,
             result.errors, cpu_us / static_cast<double>(result.answers),
             cpu_us / 10 / MillisSince(begin));
}

}  // namespace
}  // namespace kvorum::bench

int main(int argc, char** argv) {
  int brokers = 10'000;
  int seconds = 6;
  CLI::App app("The leader's CPU for a heartbeat of each broker every two seconds");
  app.add_option("--brokers", brokers, "how many")->check(CLI::Range(1, 10'000));
  app.add_option("--seconds", seconds, "length of the measurement")->check(CLI::Range(1, 600));
  CLI11_PARSE(app, argc, argv);
  kvorum::bench::Run(brokers, seconds);
  return 0;
}
