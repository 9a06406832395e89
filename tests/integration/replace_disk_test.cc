// Tests the commands that replace a lost disk and add a controller. Each can be run again to resume
// after an interruption.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <string>
#include <vector>

#include "kvorum/v1/cluster.pb.h"
#include "tests/integration/raw_call.h"
#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

ClusterOptions EmptyDisks() {
  ClusterOptions options;
  options.is_formatted = false;
  return options;
}

class ReplaceDiskTest : public ::testing::Test {
 protected:
  ReplaceDiskTest() : cluster_(EmptyDisks()) {}

  // Starts all three controllers, and bootstraps a cluster from the first `voters` of them.
  void Begin(int voters) {
    std::string endpoints;
    for (int i = 0; i < cluster_.size(); ++i) {
      StartWaiting(i);
      endpoints += i < voters ? (i == 0 ? "" : ",") + cluster_.endpoint(i) : "";
    }
    const CommandResult born = Kvorumctl({"cluster", "init", "--cluster-id", "test"}, endpoints);
    ASSERT_EQ(born.exit_code, 0) << born.output;
  }

  void StartWaiting(int index) {
    cluster_.Start(index);
    ASSERT_TRUE(Eventually([&] { return DescribeNode(index).has_value(); }))
        << cluster_.ReadLog(index);
  }

  void LoseDisk(int index) {
    cluster_.Kill(index);
    std::filesystem::remove_all(cluster_.data_dir(index));
    StartWaiting(index);
  }

  std::optional<v1::DescribeNodeResponse> DescribeNode(int index) {
    const RawAnswer answer = Call(MakeRawChannel(cluster_.endpoint(index)),
                                  {"kvorum.v1.ClusterService/DescribeNode", ""});
    v1::DescribeNodeResponse response;
    return answer.status.ok() && response.ParseFromString(answer.bytes) ? std::optional(response)
                                                                        : std::nullopt;
  }

  CommandResult Kvorumctl(std::vector<std::string> args, const std::string& endpoints) {
    args.insert(args.begin(),
                {Cluster::BinaryPath("kvorumctl"), "--endpoints", endpoints, "--timeout", "20s"});
    return RunCommand(args);
  }
  CommandResult Quorum(const std::string& verb, int index, std::vector<std::string> more = {}) {
    more.insert(more.begin(), {"quorum", verb, "--node-id", std::to_string(index + 1)});
    return Kvorumctl(std::move(more), cluster_.endpoints());
  }

  // Returns the Join request that the commands send for the running cluster.
  v1::JoinRequest JoinRequestOf(int member) {
    v1::JoinRequest request;
    const auto state = DescribeNode(member);
    request.set_cluster_id(state->cluster_id());
    request.set_generation(state->generation());
    *request.add_controllers() = state->self().controller_endpoint();
    return request;
  }
  RawAnswer Join(int index, const v1::JoinRequest& request) {
    return Call(MakeRawChannel(cluster_.endpoint(index)),
                {"kvorum.v1.ClusterService/Join", request.SerializeAsString()});
  }

  // Checks that every acknowledged write is present and that any one controller can be lost.
  void ExpectSound(WriteLoad& load, const std::string& prefix, int replaced) {
    ASSERT_TRUE(load.AwaitMore(50));
    const int other = (replaced + 1) % 3;
    cluster_.Kill(other);
    EXPECT_TRUE(load.AwaitMore(50)) << "the replaced one counts: " << cluster_.ReadLog(replaced);
    cluster_.Start(other);
    load.Stop();
    ExpectHolds(ListAll(*cluster_.MakeClient(kPatience)), load, prefix);
  }

  Cluster cluster_;
};

TEST_F(ReplaceDiskTest, OneCommandReplacesALostDiskUnderWrites) {
  ASSERT_NO_FATAL_FAILURE(Begin(3));
  WriteLoad load(cluster_, 2, "lost/");
  ASSERT_TRUE(load.AwaitMore(50));
  const int lost = (cluster_.WaitForLeader() + 1) % 3;
  const std::string old_disk = DescribeNode(lost)->self().directory_id();
  ASSERT_NO_FATAL_FAILURE(LoseDisk(lost));

  const CommandResult planned = Quorum("replace-disk", lost, {"--dry-run"});
  EXPECT_EQ(planned.exit_code, 0) << planned.output;
  EXPECT_THAT(planned.output, HasSubstr("2 remain, and 2 of them are needed"));
  EXPECT_FALSE(DescribeNode(lost)->initialized());
  const CommandResult too_early = Quorum("replace-disk", lost);
  EXPECT_EQ(too_early.exit_code, kConflict) << "it was heard just now: " << too_early.output;
  EXPECT_THAT(too_early.output, HasSubstr("--yes"));
  EXPECT_FALSE(DescribeNode(lost)->initialized());

  const CommandResult replaced = Quorum("replace-disk", lost, {"--yes"});
  ASSERT_EQ(replaced.exit_code, 0) << replaced.output << cluster_.ReadLog(lost);
  EXPECT_THAT(replaced.output, HasSubstr("3 voters, 2 needed, fault tolerance 1"));
  EXPECT_THAT(replaced.output, Not(HasSubstr(old_disk)));
  const CommandResult again = Quorum("replace-disk", lost);
  EXPECT_EQ(again.exit_code, 0) << again.output;
  EXPECT_THAT(again.output, HasSubstr("nothing to do"));
  ASSERT_NO_FATAL_FAILURE(ExpectSound(load, "lost/", lost));
}

TEST_F(ReplaceDiskTest, TheLeadersDiskIsReplacedToo) {
  ASSERT_NO_FATAL_FAILURE(Begin(3));
  WriteLoad load(cluster_, 2, "leader/");
  ASSERT_TRUE(load.AwaitMore(50));
  const int lost = cluster_.WaitForLeader();
  ASSERT_NO_FATAL_FAILURE(LoseDisk(lost));
  ASSERT_TRUE(load.AwaitMore(50));
  const CommandResult replaced =
      Quorum("replace-disk", lost, {"--yes", "--at", cluster_.endpoint(lost)});
  ASSERT_EQ(replaced.exit_code, 0) << replaced.output << cluster_.ReadLog(lost);
  ASSERT_NO_FATAL_FAILURE(ExpectSound(load, "leader/", lost));
}

// The command skips the steps that an interrupted run has completed.
TEST_F(ReplaceDiskTest, TheSameCommandGoesOnAfterEachStep) {
  ASSERT_NO_FATAL_FAILURE(Begin(3));
  WriteLoad load(cluster_, 2, "steps/");
  ASSERT_TRUE(load.AwaitMore(50));
  const int leader = cluster_.WaitForLeader();
  const int lost = (leader + 1) % 3;
  // The command was interrupted after the controller had joined the cluster.
  ASSERT_NO_FATAL_FAILURE(LoseDisk(lost));
  ASSERT_TRUE(Join(lost, JoinRequestOf(leader)).status.ok());
  ASSERT_TRUE(Eventually([&] { return cluster_.Describe(lost).has_value(); }));
  const CommandResult joined = Quorum("replace-disk", lost, {"--yes"});
  ASSERT_EQ(joined.exit_code, 0) << joined.output << cluster_.ReadLog(lost);

  // The command was interrupted after the old disk had been removed from the voters.
  ASSERT_NO_FATAL_FAILURE(LoseDisk(lost));
  ASSERT_TRUE(Join(lost, JoinRequestOf(leader)).status.ok());
  ASSERT_TRUE(Eventually([&] { return cluster_.Describe(lost).has_value(); }));
  const CommandResult removed = Quorum("remove-voter", lost, {"--yes"});
  ASSERT_EQ(removed.exit_code, 0) << removed.output;
  const CommandResult finished = Quorum("replace-disk", lost);
  ASSERT_EQ(finished.exit_code, 0) << finished.output << cluster_.ReadLog(lost);
  EXPECT_THAT(finished.output, HasSubstr("3 voters, 2 needed, fault tolerance 1"));
  ASSERT_NO_FATAL_FAILURE(ExpectSound(load, "steps/", lost));
}

TEST_F(ReplaceDiskTest, GrowsFromOneToThreeByOneCommandEach) {
  ASSERT_NO_FATAL_FAILURE(Begin(1));
  WriteLoad load(cluster_, 2, "grow/");
  ASSERT_TRUE(load.AwaitMore(50));
  for (const int index : {1, 2}) {
    const CommandResult added = Quorum("add-voter", index, {"--at", cluster_.endpoint(index)});
    ASSERT_EQ(added.exit_code, 0) << added.output << cluster_.ReadLog(index);
    EXPECT_THAT(added.output, HasSubstr(fmt::format("{} voters", index + 1)));
    const CommandResult again = Quorum("add-voter", index, {"--at", cluster_.endpoint(index)});
    EXPECT_EQ(again.exit_code, 0) << again.output;
  }
  ASSERT_NO_FATAL_FAILURE(ExpectSound(load, "grow/", 2));
}

// A disk that was formatted again from the old list waits like an empty one.
TEST(ForgottenDiskTest, OneCommandReplacesItToo) {
  Cluster cluster;
  cluster.StartAll();
  ASSERT_TRUE(AwaitConvergence(cluster).has_value());
  WriteLoad load(cluster, 2, "forgotten/");
  ASSERT_TRUE(load.AwaitMore(50));
  const int lost = (cluster.WaitForLeader() + 1) % 3;
  cluster.Kill(lost);
  cluster.FormatAlike(lost);
  cluster.Start(lost);
  ASSERT_TRUE(Eventually([&] { return Contains(cluster.ReadLog(lost), "replace-disk --node-id"); }))
      << cluster.ReadLog(lost);
  const CommandResult replaced =
      RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster.endpoints(), "--timeout",
                  "20s", "quorum", "replace-disk", "--node-id", std::to_string(lost + 1), "--yes"});
  ASSERT_EQ(replaced.exit_code, 0) << replaced.output << cluster.ReadLog(lost);
  cluster.Kill((lost + 1) % 3);
  EXPECT_TRUE(load.AwaitMore(50)) << "the replaced one counts: " << cluster.ReadLog(lost);
  load.Stop();
  ExpectHolds(ListAll(*cluster.MakeClient(kPatience)), load, "forgotten/");
}

TEST_F(ReplaceDiskTest, WaitsForAControllerThatDoesNotListenYet) {
  ASSERT_NO_FATAL_FAILURE(Begin(3));
  const int lost = (cluster_.WaitForLeader() + 1) % 3;
  cluster_.Kill(lost);
  std::filesystem::remove_all(cluster_.data_dir(lost));
  const TemporaryDirectory scratch("replace");
  const std::string log = scratch.path() + "/output";
  Process replace({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster_.endpoints(),
                   "--timeout", "20s", "quorum", "replace-disk", std::to_string(lost + 1), "--yes"},
                  log);
  ASSERT_TRUE(Eventually([&] { return Contains(ReadFile(log), "does not answer yet"); }))
      << ReadFile(log);
  cluster_.Start(lost);
  EXPECT_EQ(replace.Wait(), 0) << ReadFile(log) << cluster_.ReadLog(lost);
}

TEST_F(ReplaceDiskTest, AFirstEndpointThatKnowsNoLeaderIsNotBelieved) {
  ASSERT_NO_FATAL_FAILURE(Begin(3));
  const int leader = cluster_.WaitForLeader();
  const int lost = (leader + 1) % 3;
  ASSERT_NO_FATAL_FAILURE(LoseDisk(lost));
  v1::JoinRequest astray = JoinRequestOf(leader);
  astray.mutable_controllers(0)->set_port(FreePorts(1).front());
  ASSERT_TRUE(Join(lost, astray).status.ok());
  ASSERT_TRUE(Eventually([&] { return cluster_.Describe(lost).has_value(); }));
  const CommandResult removed =
      Kvorumctl({"quorum", "remove-voter", std::to_string(lost + 1), "--yes"},
                cluster_.endpoint(lost) + "," + cluster_.endpoint(leader));
  EXPECT_EQ(removed.exit_code, 0) << removed.output;
}

// The survivor is the leader, and has not yet noticed the latest failure.
TEST_F(ReplaceDiskTest, WithoutAMajorityNothingIsChanged) {
  ASSERT_NO_FATAL_FAILURE(Begin(3));
  WriteLoad load(cluster_, 1, "majority/");
  ASSERT_TRUE(load.AwaitMore(10));
  load.Stop();
  const int leader = cluster_.WaitForLeader();
  const int lost = (leader + 1) % 3;
  ASSERT_NO_FATAL_FAILURE(LoseDisk(lost));
  cluster_.Kill((leader + 2) % 3);
  const CommandResult refused =
      RunCommand({Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster_.endpoints(),
                  "--timeout", "3s", "quorum", "replace-disk", std::to_string(lost + 1), "--yes"});
  EXPECT_NE(refused.exit_code, 0) << refused.output;
  EXPECT_THAT(refused.output, HasSubstr("recover inspect"));
  EXPECT_FALSE(DescribeNode(lost)->initialized());
}

TEST_F(ReplaceDiskTest, JoinRefusesWhatCanNotBe) {
  ASSERT_NO_FATAL_FAILURE(Begin(1));
  const v1::JoinRequest good = JoinRequestOf(0);
  const auto expect = [&](int index, const std::string& reason, auto change) {
    v1::JoinRequest request = good;
    change(request);
    const RawAnswer answer = Join(index, request);
    EXPECT_EQ(answer.reason(), reason) << request.ShortDebugString();
    EXPECT_EQ(answer.error().outcome, client::Outcome::kNotExecuted);
  };
  expect(1, "INVALID_REQUEST", [](auto& r) { r.Clear(); });
  expect(1, "INVALID_REQUEST", [](auto& r) { r.set_cluster_id("no good"); });
  expect(1, "INVALID_REQUEST", [](auto& r) { r.set_generation(0); });
  expect(1, "INVALID_REQUEST", [](auto& r) { r.clear_controllers(); });
  expect(1, "INVALID_REQUEST", [](auto& r) { r.mutable_controllers(0)->set_host("a\nb"); });
  expect(1, "INVALID_REQUEST", [](auto& r) { r.mutable_controllers(0)->set_port(65536); });
  EXPECT_FALSE(DescribeNode(1)->initialized());
  EXPECT_FALSE(std::filesystem::exists(cluster_.data_dir(1) + "/log"));

  // For an existing member, joining the same cluster succeeds and joining another one fails.
  EXPECT_TRUE(Join(0, good).status.ok());
  expect(0, "CLUSTER_ALREADY_INITIALIZED", [](auto& r) { r.set_cluster_id("another"); });
  expect(0, "CLUSTER_ALREADY_INITIALIZED", [](auto& r) { r.set_generation(1); });
}

}  // namespace
}  // namespace kvorum::testing
