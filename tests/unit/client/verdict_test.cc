// What `status` and `quorum describe` say first, of what the controllers say.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "client/cli/commands/quorum_report.h"

namespace kvorum::client::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

std::string EndpointOf(int32_t node_id) { return fmt::format("c{}:7400", node_id); }

// As node `node_id` of `voters` sees the quorum; `leader_id` -1: it hears of none.
ControllerWord SeenBy(int32_t node_id, int32_t leader_id, int voters = 3, int32_t epoch = 5) {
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
  ControllerWord word;
  word.endpoint = EndpointOf(node_id);
  word.answer = std::move(answer);
  return word;
}

ControllerWord Silent(int32_t node_id, const std::string& silence = "refused") {
  ControllerWord word;
  word.endpoint = EndpointOf(node_id);
  word.problem = "no connection";
  word.silence = silence;
  return word;
}

QuorumReport ReportOf(std::vector<ControllerWord> words) { return QuorumReport(std::move(words)); }

TEST(VerdictTest, AllIsWell) {
  const QuorumReport report = ReportOf({SeenBy(1, 2), SeenBy(2, 2), SeenBy(3, 2)});
  EXPECT_EQ(Verdict(report), "cluster prod: writes work; 1 more controller may fail");
  EXPECT_EQ(report.Health(), "healthy");
  EXPECT_EQ(report.exit_code(), ExitCode::kOk);
}

TEST(VerdictTest, OneOfThreeIsSilent) {
  ControllerWord leader = SeenBy(2, 2);
  leader.answer->set_failures_tolerated_now(0);
  leader.answer->mutable_voters(2)->set_last_heard_age_ms(240'000);
  const QuorumReport report = ReportOf({SeenBy(1, 2), leader, Silent(3)});
  EXPECT_EQ(
      Verdict(report),
      "cluster prod: writes work; 0 more controllers may fail. Node 3 has been silent for "
      "4.0 min -> start it; only if its disk is lost: kvorumctl quorum replace-disk --node-id "
      "3");
  EXPECT_EQ(report.Health(), "degraded");
  EXPECT_EQ(report.exit_code(), ExitCode::kOk);
}

TEST(VerdictTest, OneNeverCameSinceTheLeaderLeads) {
  ControllerWord leader = SeenBy(2, 2);
  leader.answer->set_failures_tolerated_now(0);
  leader.answer->mutable_voters(0)->set_last_heard_age_ms(-1);
  EXPECT_THAT(Verdict(ReportOf({leader})), HasSubstr("Node 1 has been silent since node 2 leads"));
}

TEST(VerdictTest, WhoRunsIsNotToBeStarted) {
  ControllerWord leader = SeenBy(2, 2);
  leader.answer->set_failures_tolerated_now(0);
  leader.answer->mutable_voters(0)->set_last_heard_age_ms(5000);
  EXPECT_THAT(Verdict(ReportOf({leader, SeenBy(1, -1), SeenBy(3, 2)})),
              HasSubstr("Node 1 runs, but node 2 has not heard it for 5.0 s"));
  EXPECT_THAT(Verdict(ReportOf({leader, Silent(1, "hangs")})), HasSubstr("-> restart it"));
  ControllerWord empty = Silent(1);
  empty.is_empty = true;
  EXPECT_THAT(Verdict(ReportOf({leader, empty})), HasSubstr("mount the old one"));
}

TEST(VerdictTest, ADiskThatDoesNotCountIsNamedAndNotCalledSilent) {
  ControllerWord leader = SeenBy(2, 2);
  leader.answer->set_failures_tolerated_now(0);
  leader.answer->mutable_voters(0)->set_disk(v1::DISK_STATE_QUARANTINED);
  const std::string verdict = Verdict(ReportOf({SeenBy(1, 2), leader, SeenBy(3, 2)}));
  EXPECT_THAT(verdict, HasSubstr("Node 1 does not count: its disk lost something"));
  EXPECT_THAT(verdict, Not(HasSubstr("silent")));
}

TEST(VerdictTest, OneFullDiskCostsNoWriteAndTwoOfThreeDo) {
  ControllerWord leader = SeenBy(2, 2);
  leader.answer->mutable_voters(0)->set_disk(v1::DISK_STATE_NO_ROOM);
  EXPECT_EQ(Verdict(ReportOf({SeenBy(1, 2), leader, SeenBy(3, 2)})),
            "cluster prod: writes work; 1 more controller may fail. No room on the disk of 1 -> "
            "delete there what is not Kvorum's, or enlarge it");
  leader.answer->mutable_voters(1)->set_disk(v1::DISK_STATE_NO_ROOM);
  const QuorumReport report = ReportOf({SeenBy(1, 2), leader, SeenBy(3, 2)});
  EXPECT_EQ(
      Verdict(report),
      "cluster prod: ONLY DELETIONS WORK; 1 more controller may fail. No room on the disks of "
      "1 and 2 -> delete there what is not Kvorum's, or enlarge them");
  EXPECT_EQ(report.Health(), "degraded");
}

TEST(VerdictTest, OneThatOnlyTheLeaderReachesIsNotCalledDown) {
  const std::string verdict =
      Verdict(ReportOf({SeenBy(2, 2), Silent(1, "no route"), SeenBy(3, 2)}));
  EXPECT_THAT(verdict, HasSubstr("1 more controller may fail. Node 1 works, but does not answer "
                                 "here (no route)"));
}

TEST(VerdictTest, WithoutAMajorityWritesHaveStopped) {
  const QuorumReport report = ReportOf({SeenBy(1, -1), Silent(2), Silent(3, "no route")});
  EXPECT_EQ(Verdict(report),
            "cluster prod: WRITES STOPPED. 1 of 3 controllers answers, 2 are needed: 1 (answers), "
            "2 (refused), 3 (no route) -> start 2 or 3");
  EXPECT_EQ(report.Health(), "unhealthy");
  EXPECT_EQ(report.exit_code(), ExitCode::kUnhealthy);
}

TEST(VerdictTest, SaysHowManyMustBeStarted) {
  EXPECT_THAT(Verdict(ReportOf({SeenBy(1, -1, 5), Silent(2), Silent(3), Silent(4), Silent(5)})),
              HasSubstr("1 of 5 controllers answers, 3 are needed"));
  EXPECT_THAT(Verdict(ReportOf({SeenBy(1, -1, 5), Silent(2), Silent(3), Silent(4), Silent(5)})),
              HasSubstr("-> start 2 of 2, 3, 4 and 5"));
  EXPECT_THAT(Verdict(ReportOf({SeenBy(1, -1, 2), Silent(2)})), HasSubstr("-> start 2"));
}

TEST(VerdictTest, AnEmptyDiskIsNothingToStart) {
  ControllerWord empty = Silent(2, "waits on an empty disk");
  empty.is_empty = true;
  EXPECT_THAT(Verdict(ReportOf({SeenBy(1, -1), empty, Silent(3)})), HasSubstr("-> start 3"));
}

TEST(VerdictTest, AMajorityWithoutALeaderIsAboutToElectOne) {
  const QuorumReport report = ReportOf({SeenBy(1, -1), SeenBy(2, -1), Silent(3)});
  EXPECT_THAT(Verdict(report), HasSubstr("none leads yet"));
  EXPECT_EQ(report.exit_code(), ExitCode::kUnhealthy);
}

// Nothing is known of a quorum whose leader cannot be asked: it may well work.
TEST(VerdictTest, ALeaderThatDoesNotAnswerHereIsHearsay) {
  const QuorumReport report = ReportOf({SeenBy(1, 3), SeenBy(2, 3), Silent(3, "silent")});
  EXPECT_EQ(Verdict(report),
            "cluster prod: node 3 leads, by the word of 1 and 2, but does not answer here (silent) "
            "-> ask from where it can be reached");
  EXPECT_EQ(report.exit_code(), ExitCode::kUnhealthy);
}

TEST(VerdictTest, TheLatestEpochIsBelievedWhoeverAnswersFirst) {
  const ControllerWord former = SeenBy(1, 1, 3, 5);
  const ControllerWord present = SeenBy(2, 2, 3, 6);
  EXPECT_EQ(ReportOf({former, present}).leader()->header().node_id(), 2);
  EXPECT_EQ(ReportOf({present, former}).leader()->header().node_id(), 2);
}

// Without the count, a rolling upgrade from such a release would wait for ever after its first
// step.
TEST(VerdictTest, ALeaderThatTellsNoToleranceIsJudgedByItsFetches) {
  const auto verdict = [](int64_t fetch_age_ms, const ControllerWord& third) {
    ControllerWord leader = SeenBy(2, 2);
    leader.answer->clear_failures_tolerated_now();
    leader.answer->mutable_voters(2)->set_last_fetch_age_ms(fetch_age_ms);
    return Verdict(ReportOf({leader, SeenBy(1, 2), third}));
  };
  EXPECT_EQ(verdict(400, SeenBy(3, 2)), "cluster prod: writes work; 1 more controller may fail");
  EXPECT_THAT(verdict(240'000, Silent(3)),
              HasSubstr("0 more controllers may fail. Node 3 has been silent for 4.0 min"));
  EXPECT_THAT(verdict(-1, SeenBy(3, 2)), HasSubstr("0 more controllers may fail. Node 3 runs"));
}

TEST(VerdictTest, NobodyAnswers) {
  const QuorumReport report = ReportOf({Silent(1), Silent(2, "name unknown")});
  EXPECT_EQ(Verdict(report),
            "no controller answers: c1:7400 (refused), c2:7400 (name unknown) -> start them, or "
            "check --endpoints");
  EXPECT_EQ(report.exit_code(), ExitCode::kUnavailable);
  ControllerWord empty = Silent(1, "waits on an empty disk");
  empty.is_empty = true;
  EXPECT_THAT(Verdict(ReportOf({empty})), HasSubstr("kvorumctl cluster init"));
}

}  // namespace
}  // namespace kvorum::client::cli
