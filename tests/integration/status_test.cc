// Tests the status that operators see while some controllers are down.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/integration/test_util.h"

namespace kvorum::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

constexpr int kTimedOut = 6;
constexpr int kNoActiveController = 7;

class StatusTest : public ::testing::Test {
 protected:
  StatusTest() : cluster_(QuietOptions()) {
    cluster_.StartAll();
    leader_ = cluster_.WaitForLeader();
  }

  CommandResult Ask(int index, std::vector<std::string> args) {
    args.insert(args.begin(),
                {Cluster::BinaryPath("kvorumctl"), "--endpoints", cluster_.endpoint(index)});
    return RunCommand(args);
  }
  // Checks that both commands give the same first words and exit code on each of `indexes`.
  void ExpectAllSay(const std::vector<int>& indexes, const std::string& said, int exit_code) {
    for (const int index : indexes) {
      for (const auto& command : {std::vector<std::string>{"status"}, {"quorum", "describe"}}) {
        const CommandResult result = Ask(index, command);
        EXPECT_TRUE(result.output.starts_with(said)) << result.output;
        EXPECT_EQ(result.exit_code, exit_code) << result.output;
      }
    }
  }

  Cluster cluster_;
  int leader_ = -1;
};

TEST_F(StatusTest, TheSameTruthFromEveryNodeWhileControllersDie) {
  ASSERT_GE(leader_, 0);
  ASSERT_TRUE(
      Eventually([&] { return Contains(Ask(leader_, {"status"}).output, "fault tolerance 1"); }));
  ExpectAllSay({0, 1, 2}, "cluster test: quorum healthy, fault tolerance 1; data plane healthy\n",
               0);

  // Kill a follower, so that the leader must detect the failure without an election.
  const int first = (leader_ + 1) % 3;
  const int survivor = (leader_ + 2) % 3;
  cluster_.Kill(first);
  ASSERT_TRUE(
      Eventually([&] { return Contains(Ask(leader_, {"status"}).output, "fault tolerance 0"); }));
  ExpectAllSay(
      {leader_, survivor},
      fmt::format("cluster test: quorum degraded, fault tolerance 0; data plane healthy\n"
                  "Quorum:     2 of 3 controllers are healthy. One more failure can stop writes.\n"
                  "Data plane: No brokers are registered.\nCRITICAL:   Node {} is down",
                  first + 1),
      0);

  cluster_.Kill(leader_);
  ASSERT_TRUE(
      Eventually([&] { return Contains(Ask(survivor, {"status"}).output, "quorum unavailable"); }));
  ExpectAllSay(
      {survivor},
      "cluster test: quorum unavailable; data plane unknown\nQuorum:     1 of 3 controllers is up",
      kNoActiveController);
  const CommandResult described = Ask(survivor, {"quorum", "describe"});
  EXPECT_THAT(described.output, Not(HasSubstr("fault tolerance")))
      << "nobody knows without a leader";
}

// During a rolling restart, a stopped controller must not be mistaken for one that has restarted.
TEST_F(StatusTest, WaitsUntilAControllerMayFail) {
  ASSERT_GE(leader_, 0);
  const int follower = (leader_ + 1) % 3;
  const auto wait = [&](const std::string& failures, const std::string& timeout) {
    return Ask(leader_, {"status", "--until-tolerates", failures, "--timeout", timeout});
  };
  EXPECT_EQ(wait("1", "20s").exit_code, 0);
  cluster_.Kill(follower);
  const CommandResult early = wait("1", "1s");
  EXPECT_EQ(early.exit_code, kTimedOut) << early.output;
  EXPECT_THAT(early.output, HasSubstr("the fault tolerance is still below 1"));
  EXPECT_EQ(wait("0", "20s").exit_code, 0);

  cluster_.Start(follower);
  const CommandResult late = wait("1", "20s");
  EXPECT_EQ(late.exit_code, 0) << late.output;
  EXPECT_THAT(late.output, HasSubstr("fault tolerance 1"));
  const CommandResult never = wait("2", "20s");
  EXPECT_EQ(never.exit_code, kConflict);
  EXPECT_THAT(never.output, HasSubstr("3 voters never tolerate more than 1"));
}

// A leader hint that names a dead process costs every client one attempt.
TEST_F(StatusTest, ASurvivorDoesNotNameTheLeaderThatIsGone) {
  ASSERT_GE(leader_, 0);
  // Two controllers can elect a leader before they have confirmed the third one's identity.
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  const int survivor = (leader_ + 1) % 3;
  cluster_.Kill((leader_ + 2) % 3);
  cluster_.Kill(leader_);
  const auto put = [&] { return Ask(survivor, {"--timeout", "1s", "entry", "put", "k", "v"}); };
  ASSERT_TRUE(Eventually([&] { return Contains(put().output, "LEADER_NOT_AVAILABLE"); }));
  for (int i = 0; i < 5; ++i) {  // one second each, to span several failed elections
    // The timeout can end during an attempt, which leaves the client without that answer.
    std::string output;
    ASSERT_TRUE(Eventually([&] {
      output = put().output;
      return !Contains(output, "Deadline Exceeded");
    }));
    EXPECT_THAT(output, HasSubstr("no active controller is known"));
    EXPECT_THAT(output, Not(HasSubstr(cluster_.endpoint(leader_))));
  }
  EXPECT_THAT(RunCommand({"curl", "-sS", "-m", "5",
                          fmt::format("http://{}/readyz", cluster_.http_endpoint(survivor))})
                  .output,
              HasSubstr("no leader is known"));
}

}  // namespace
}  // namespace kvorum::testing
