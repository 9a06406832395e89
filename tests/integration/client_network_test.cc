// Tests the client library with clock changes and with names that resolve only in other networks.

#include <gtest/gtest.h>
#include <signal.h>

#include <fstream>

#include "tests/integration/demo_broker_process.h"
#include "tests/integration/test_util.h"
#include "tests/support/preloading.h"

namespace kvorum::testing {
namespace {

TEST(ClientClockTest, ABrokerWhoseClockIsSetBackAnHourLeavesALeaderThatHangs) {
  Cluster cluster;
  cluster.StartAll();
  const int frozen = cluster.WaitForLeader();
  const std::string step = cluster.path() + "/clock-step";
  DemoBrokerProcess broker(cluster, 5);
  broker.AddToEnvironment("LD_PRELOAD=" + PreloadWith("kvorum_wall_clock.so"));
  broker.AddToEnvironment("KVORUM_CLOCK_STEP=" + step);
  broker.Start();
  ASSERT_TRUE(broker.AwaitUnfenced());

  std::ofstream(step) << "-3600\n";
  cluster.process(frozen).Signal(SIGSTOP);
  const auto client = cluster.MakeClient();
  // The wait ends before the next leader would fence the broker for its missing heartbeats.
  const auto put = client->PutEntry(WaitingPut("key", seconds(8)));
  cluster.process(frozen).Signal(SIGCONT);
  ASSERT_TRUE(put.ok()) << put.error().message;
  const v1::Propagation& propagation = put->header().propagation();
  ASSERT_EQ(propagation.brokers_size(), 1);
  EXPECT_EQ(propagation.brokers(0).state(), v1::Propagation::BrokerStatus::STATE_APPLIED)
      << broker.ReadLog();
}

TEST(ClientNamesTest, EveryCommandFindsTheLeaderWhoseAdvertisedNameHoldsElsewhere) {
  ClusterOptions options;
  options.run_flags = {"--client-advertised", "controller.invalid:7400"};  // RFC 6761: no such name
  Cluster cluster(options);
  cluster.StartAll();
  const int leader = cluster.WaitForLeader();
  const auto run = [&](std::vector<std::string> args) {
    args.insert(args.begin(), {Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster.endpoints(),
                               "--timeout", "8s"});
    const CommandResult result = RunCommand(args);
    EXPECT_EQ(result.exit_code, 0) << args[5] << " " << args[6] << "\n" << result.output;
    return result.output;
  };
  const std::string next = std::to_string((leader + 1) % 3 + 1);
  const std::string other = std::to_string((leader + 2) % 3 + 1);
  run({"entry", "put", "key", "value"});
  EXPECT_TRUE(Contains(run({"quorum", "describe"}), "active controller"));
  run({"quorum", "transfer-leadership", "--node-id", next});
  run({"quorum", "remove-voter", "--node-id", other, "--yes"});
  EXPECT_TRUE(Contains(run({"quorum", "describe"}), "active controller"));
}

}  // namespace
}  // namespace kvorum::testing
