// Tests the summary that `status` and `quorum describe` derive from the controllers' responses.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <sstream>

#include "client/cli/cli.h"
#include "client/cli/commands/quorum_report.h"
#include "tests/unit/client/fake_controller.h"

namespace kvorum::client::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::string EndpointOf(int32_t node_id) { return fmt::format("c{}:7400", node_id); }

// Returns node `node_id`'s view of a quorum of `voters`. `leader_id` is -1 if it knows no leader.
ControllerReply SeenBy(int32_t node_id, int32_t leader_id, int voters = 3, int32_t epoch = 5) {
  v1::DescribeQuorumResponse answer;
  answer.mutable_header()->set_cluster_id("prod");
  answer.mutable_header()->set_node_id(node_id);
  answer.mutable_header()->set_leader_id(leader_id);
  answer.mutable_header()->set_leader_epoch(epoch);
  answer.set_active_controller(node_id == leader_id);
  answer.set_fault_tolerance((voters - 1) / 2);
  for (int32_t id = 1; id <= voters; ++id) {
    v1::ReplicaStatus& voter = *answer.add_voters();
    voter.set_node_id(id);
    voter.set_client_endpoint(EndpointOf(id));
    voter.set_last_heard_age_ms(id == leader_id ? 0 : 300);
  }
  if (node_id == leader_id) {
    answer.set_failures_tolerated_now(answer.fault_tolerance());
  }
  ControllerReply word;
  word.endpoint = EndpointOf(node_id);
  word.answer = std::move(answer);
  return word;
}

ControllerReply Silent(int32_t node_id, const std::string& silence = "refused") {
  ControllerReply word;
  word.endpoint = EndpointOf(node_id);
  word.problem = "no connection";
  word.silence = silence;
  return word;
}

QuorumReport ReportOf(std::vector<ControllerReply> words) { return QuorumReport(std::move(words)); }

TEST(VerdictTest, AllIsWell) {
  ControllerReply leader = SeenBy(2, 2);
  leader.answer->mutable_data_plane();
  const QuorumReport report = ReportOf({SeenBy(1, 2), leader, SeenBy(3, 2)});
  EXPECT_EQ(Verdict(report), "cluster prod: quorum healthy, fault tolerance 1; data plane healthy");
  EXPECT_EQ(report.Health(), "healthy");
  EXPECT_EQ(report.exit_code(), ExitCode::kOk);
}

TEST(VerdictTest, OneOfThreeIsDown) {
  ControllerReply leader = SeenBy(2, 2);
  leader.answer->set_failures_tolerated_now(0);
  leader.answer->mutable_voters(2)->set_last_heard_age_ms(240'000);
  const QuorumReport report = ReportOf({SeenBy(1, 2), leader, Silent(3)});
  EXPECT_THAT(Verdict(report), HasSubstr("quorum degraded, fault tolerance 0"));
  EXPECT_THAT(Verdict(report),
              HasSubstr("Node 3 is down. The leader has had no contact with it for 4 min. Start"));
  EXPECT_EQ(report.Health(), "degraded");
  EXPECT_EQ(report.exit_code(), ExitCode::kOk);
}

TEST(VerdictTest, TheAdviceDependsOnHowTheVoterAnswers) {
  ControllerReply leader = SeenBy(2, 2);
  leader.answer->set_failures_tolerated_now(0);
  leader.answer->mutable_voters(0)->set_last_heard_age_ms(-1);
  EXPECT_THAT(Verdict(ReportOf({leader})), HasSubstr("no contact with it since the election"));
  EXPECT_THAT(Verdict(ReportOf({leader, SeenBy(1, -1), SeenBy(3, 2)})),
              HasSubstr("Node 1 is running but disconnected"));
  EXPECT_THAT(Verdict(ReportOf({leader, Silent(1, "hangs")})), HasSubstr("Restart it"));
  ControllerReply empty = Silent(1);
  empty.is_empty = true;
  EXPECT_THAT(Verdict(ReportOf({leader, empty})), HasSubstr("Mount its original disk"));
}

TEST(VerdictTest, WaitsForTheNextFetchOfAVoterThatHasMoved) {
  std::atomic<int> calls = 0;
  client::testing::FakeController leader;
  client::testing::FakeController moved;
  const auto view_of = [&](int32_t node_id) {
    v1::DescribeQuorumResponse view = *SeenBy(node_id, 1, 2).answer;
    view.mutable_voters(0)->set_client_endpoint(leader.endpoint());
    view.mutable_voters(1)->set_client_endpoint(moved.endpoint());
    return view;
  };
  moved.on_describe_quorum = [&](const auto&, auto& response) {
    response = view_of(2);
    return grpc::Status::OK;
  };
  leader.on_describe_quorum = [&](const auto&, auto& response) {
    response = view_of(1);
    // At first, the failed address check is newer than the last fetch, as it is after a crash.
    response.mutable_voters(1)->mutable_address_problem()->set_age_ms(calls++ == 0 ? 20 : 500);
    return grpc::Status::OK;
  };
  const std::vector<std::string> args = {"--endpoints", leader.endpoint(), "status"};
  std::ostringstream out;
  EXPECT_EQ(RunCli(args, out, out), ExitCode::kOk);
  EXPECT_THAT(out.str(), HasSubstr("The leader cannot reach node 2"));
}

TEST(VerdictTest, TheToleranceMustOutlastTheNextAddressCheck) {
  std::atomic<int> calls = 0;
  std::array<client::testing::FakeController, 3> nodes;
  int32_t next_id = 1;
  for (client::testing::FakeController& node : nodes) {
    node.on_describe_quorum = [&, id = next_id++](const auto&, auto& response) {
      response = *SeenBy(id, 1).answer;
      for (v1::ReplicaStatus& voter : *response.mutable_voters()) {
        voter.set_client_endpoint(nodes.at(static_cast<size_t>(voter.node_id() - 1)).endpoint());
      }
      // Node 2 has moved, which the leader notices only after its first answer.
      if (id == 1 && calls++ > 0) {
        response.mutable_voters(1)->mutable_address_problem()->set_age_ms(500);
      }
      return grpc::Status::OK;
    };
  }
  const std::vector<std::string> args = {"--endpoints", nodes[0].endpoint(), "--timeout=3s",
                                         "status", "--until-tolerates=1"};
  std::ostringstream out;
  EXPECT_EQ(RunCli(args, out, out), ExitCode::kTimedOut);
  EXPECT_THAT(out.str(), HasSubstr("The leader cannot reach node 2"));
}

TEST(VerdictTest, TheDataPlaneChangesNeitherTheExitCodeNorTheHealthField) {
  ControllerReply leader = SeenBy(2, 2);
  leader.answer->mutable_data_plane()->set_partition_count(1);
  leader.answer->mutable_data_plane()->set_offline_partition_count(1);
  const QuorumReport report = ReportOf({SeenBy(1, 2), leader, SeenBy(3, 2)});
  EXPECT_THAT(Verdict(report), HasSubstr("data plane unavailable"));
  EXPECT_EQ(report.Health(), "healthy");
  EXPECT_EQ(report.exit_code(), ExitCode::kOk);
}

TEST(VerdictTest, ALeaderWithoutAMajorityIsUnhealthy) {
  ControllerReply leader = SeenBy(2, 2);
  leader.answer->set_failures_tolerated_now(-1);
  const QuorumReport report = ReportOf({Silent(1), leader, Silent(3)});
  EXPECT_EQ(report.Health(), "unhealthy");
  EXPECT_EQ(report.exit_code(), ExitCode::kUnhealthy);
}

TEST(VerdictTest, OneThatOnlyTheLeaderReachesIsNotCalledDown) {
  const QuorumReport report = ReportOf({SeenBy(2, 2), Silent(1, "no route"), SeenBy(3, 2)});
  EXPECT_THAT(Verdict(report), HasSubstr("fault tolerance 1"));
  EXPECT_THAT(Verdict(report), HasSubstr("does not answer here (no route)"));
  EXPECT_THAT(Verdict(report), Not(HasSubstr("down")));
  EXPECT_EQ(report.Health(), "degraded");
}

TEST(VerdictTest, WithoutAMajorityWritesHaveStopped) {
  const QuorumReport report = ReportOf({SeenBy(1, -1), Silent(2), Silent(3, "no route")});
  EXPECT_EQ(Verdict(report),
            "cluster prod: quorum unavailable; data plane unknown. 1 of 3 controllers is up, and a "
            "majority is 2. Writes fail. Node 2 does not answer (refused). Start it. Node 3 does "
            "not answer (no route). Start it.");
  EXPECT_EQ(report.Health(), "unhealthy");
  EXPECT_EQ(report.exit_code(), ExitCode::kUnhealthy);
}

TEST(VerdictTest, AMajorityWithoutALeaderIsAboutToElectOne) {
  const QuorumReport report = ReportOf({SeenBy(1, -1), SeenBy(2, -1), Silent(3)});
  EXPECT_THAT(Verdict(report), HasSubstr("Writes wait for an election"));
  EXPECT_EQ(report.exit_code(), ExitCode::kUnhealthy);
}

TEST(VerdictTest, TheQuorumIsUnknownIfOnlyItsLeaderDoesNotAnswer) {
  const QuorumReport report = ReportOf({SeenBy(1, 3), SeenBy(2, 3), Silent(3, "silent")});
  EXPECT_THAT(Verdict(report), HasSubstr("quorum unknown"));
  EXPECT_THAT(Verdict(report), HasSubstr("Node 3 is the last known leader"));
  EXPECT_EQ(report.exit_code(), ExitCode::kUnhealthy);
}

TEST(VerdictTest, TheLatestEpochIsBelievedWhoeverAnswersFirst) {
  const ControllerReply former = SeenBy(1, 1, 3, 5);
  const ControllerReply present = SeenBy(2, 2, 3, 6);
  EXPECT_EQ(ReportOf({former, present}).leader()->header().node_id(), 2);
  EXPECT_EQ(ReportOf({present, former}).leader()->header().node_id(), 2);
}

TEST(VerdictTest, NobodyAnswers) {
  const QuorumReport report = ReportOf({Silent(1), Silent(2, "name unknown")});
  EXPECT_EQ(Verdict(report),
            "no controller answers. Asked c1:7400 (refused), c2:7400 (name unknown). Start the "
            "controllers, or check --endpoints.");
  EXPECT_EQ(report.exit_code(), ExitCode::kUnavailable);
  ControllerReply empty = Silent(1, "waits on an empty disk");
  empty.is_empty = true;
  EXPECT_THAT(Verdict(ReportOf({empty})), HasSubstr("kvorumctl cluster init"));
}

}  // namespace
}  // namespace kvorum::client::cli
