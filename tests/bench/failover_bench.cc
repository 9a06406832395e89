// Measures the time from kill -9 of the leader until a write is acknowledged, a broker's heartbeat
// is answered, and a subscriber of the old leader has received that write.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <csignal>
#include <future>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "tests/bench/load.h"
#include "tests/bench/stream_probe.h"
#include "tests/integration/fake_broker.h"

namespace kvorum::bench {
namespace {

using Times = std::map<std::string, std::vector<double>>;

class Failovers {
 public:
  Failovers() {
    cluster_.StartAll();
    KVORUM_CHECK(broker_.Register() && broker_.BecomeUnfenced(), "the broker cannot register");
  }

  // Waits for `rest` after all three controllers respond, then kills and restarts the leader.
  void Measure(std::chrono::milliseconds rest, Times& times) {
    for (int i = 0; i < cluster_.size(); ++i) {
      KVORUM_CHECK(testing::Eventually([&] { return cluster_.Describe(i).has_value(); }),
                   "node {} does not start", i + 1);
    }
    std::this_thread::sleep_until(Tally::Clock::now() + rest);
    const v1::ResponseHeader before = Put();
    const int leader = before.node_id() - 1;
    StreamProbe subscriber(cluster_.MakeClient()->endpoints(),
                           {.first_endpoint = cluster_.endpoint(leader)});
    subscriber.Await(before.applied().offset());

    const auto killed = Tally::Clock::now();
    cluster_.process(leader).Signal(SIGKILL);
    auto heartbeat = std::async(std::launch::async, [&] {
      KVORUM_CHECK(broker_.Heartbeat(before.applied().offset()).ok(), "no heartbeat");
      return MillisSince(killed);
    });
    const v1::ResponseHeader after = Put();
    times["write"].push_back(MillisSince(killed));
    KVORUM_CHECK(after.node_id() != before.node_id(), "the dead leader has answered");
    subscriber.Await(after.applied().offset());
    times["subscriber"].push_back(MillisSince(killed));
    times["heartbeat"].push_back(heartbeat.get());
    cluster_.process(leader).Wait();
    cluster_.Start(leader);
  }

 private:
  v1::ResponseHeader Put() {
    const auto answer = writer_->PutEntry(testing::MakePut("key", Value()));
    KVORUM_CHECK(answer.ok(), "{}", client::ToText(answer.error()));
    return answer->header();
  }

  testing::Cluster cluster_;
  const std::unique_ptr<client::ControllerClient> writer_ = cluster_.MakeClient();
  const std::unique_ptr<client::ControllerClient> of_broker_ = cluster_.MakeClient();
  testing::FakeBroker broker_{*of_broker_, 1};
};

void Run(int kills, const std::vector<int>& rests_ms) {
  Failovers failovers;
  fmt::print("{} kills each\n\n{:<28}{:<12}{:>8}{:>8}\n", kills, "after another's return", "until",
             "p50 ms", "max ms");
  for (const int rest : rests_ms) {
    Times times;
    for (int kill = 0; kill < kills; ++kill) {
      failovers.Measure(std::chrono::milliseconds(rest), times);
    }
    for (const auto& [what, values] : times) {
      fmt::print("{:<28}{:<12}{:>8.1f}{:>8.1f}\n", fmt::format("{} ms", rest), what, Median(values),
                 *std::max_element(values.begin(), values.end()));
    }
  }
}

}  // namespace
}  // namespace kvorum::bench

int main(int argc, char** argv) {
  int kills = 15;
  std::vector<int> rests_ms = {1000, 150, 0};
  CLI::App app("The time without a leader after kill -9");
  app.add_option("--kills", kills, "of each kind")->check(CLI::Range(1, 1000));
  app.add_option("--rest-ms", rests_ms, "between a controller's return and the next kill")
      ->delimiter(',');
  CLI11_PARSE(app, argc, argv);
  kvorum::bench::Run(kills, rests_ms);
  return 0;
}
