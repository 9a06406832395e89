#include "client/common/health/health.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace kvorum::health {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using View = v1::DescribeQuorumResponse;

// Returns the view of node 1, which leads a healthy cluster with 50 brokers and 200 partitions.
View HealthyView(int voters = 3) {
  View view;
  view.mutable_header()->set_node_id(1);
  view.set_active_controller(true);
  view.set_failures_tolerated_now((voters - 1) / 2);
  view.set_log_end_offset(100);
  view.set_high_watermark(100);
  for (int id = 1; id <= voters; ++id) {
    v1::ReplicaStatus& voter = *view.add_voters();
    voter.set_node_id(id);
    voter.set_log_end_offset(100);
    voter.set_last_heard_age_ms(id == 1 ? 0 : 300);
  }
  view.mutable_data_plane()->set_broker_count(50);
  view.mutable_data_plane()->set_active_broker_count(50);
  view.mutable_data_plane()->set_partition_count(200);
  return view;
}

v1::ReplicaStatus& Voter(View& view, int id) { return *view.mutable_voters(id - 1); }

void Expire(View& view, int id) {
  Voter(view, id).set_last_heard_age_ms(240'000);
  view.set_failures_tolerated_now(view.failures_tolerated_now() - 1);
}

void Stall(View& view, int id) {
  Voter(view, id).set_log_end_offset(60);
  Voter(view, id).set_last_caught_up_age_ms(8'000);
}

void FailAddressCheck(View& view, int id, int64_t age_ms) {
  Voter(view, id).mutable_address_problem()->set_cause("Connection refused");
  Voter(view, id).mutable_address_problem()->set_age_ms(age_ms);
}

// Returns the quorum's state and fault tolerance, followed by the kinds of all problems.
std::string Brief(const v1::HealthReport& report) {
  std::string text =
      report.quorum().state() + " " + std::to_string(report.quorum().fault_tolerance());
  for (const auto& problem : report.problems()) {
    text += " " + problem.kind();
    EXPECT_THAT(problem.fix(), Not(IsEmpty()));
  }
  return text;
}

TEST(HealthTest, HealthyClustersHaveNoProblems) {
  EXPECT_EQ(Brief(Assess(HealthyView(1))), "healthy 0");
  EXPECT_EQ(Brief(Assess(HealthyView(3))), "healthy 1");
  EXPECT_EQ(Brief(Assess(HealthyView(5))), "healthy 2");
  EXPECT_EQ(Assess(HealthyView()).data_plane().state(), "healthy");
}

TEST(HealthTest, AStuckLoopCostsFaultToleranceAndAStuckPoolDoesNot) {
  View view = HealthyView();
  Voter(view, 2).mutable_process()->add_stuck_workers("kv-reader");
  EXPECT_EQ(Brief(Assess(view)), "degraded 1 thread_stuck");
  Voter(view, 1).mutable_process()->add_stuck_loops("kv-etcd");
  const v1::HealthReport report = Assess(view);
  EXPECT_EQ(Brief(report), "degraded 0 thread_stuck thread_stuck");
  EXPECT_EQ(report.problems(0).text(), "Node 1 has a stuck loop: kv-etcd.");
}

TEST(HealthTest, NeverAdvisesToRestartAControllerWhoseDirectoryIsDeleted) {
  View view = HealthyView();
  Voter(view, 2).mutable_process()->set_directory_deleted(true);
  Voter(view, 2).mutable_process()->add_stuck_loops("kv-commit");
  Voter(view, 2).set_client_endpoint("host-b:7400");
  const v1::HealthReport report = Assess(view);
  EXPECT_EQ(Brief(report), "degraded 0 directory_deleted");
  EXPECT_THAT(report.problems(0).fix(), HasSubstr("--endpoints host-b:7400 backup save --stale"));

  View alone = HealthyView(1);
  alone.set_active_controller(false);
  alone.mutable_process()->set_directory_deleted(true);
  EXPECT_EQ(Brief(Assess(alone, {{1, {.result = Contact::kAnswers}}})),
            "unavailable 0 directory_deleted");
}

TEST(HealthTest, LostAuditLinesAreOnlyAWarning) {
  View view = HealthyView();
  view.mutable_process()->set_dropped_audit_lines(3);
  EXPECT_EQ(Brief(Assess(view)), "healthy 1 audit_lines_dropped");
}

TEST(HealthTest, WatchesTheDeclaredStandby) {
  View view = HealthyView();
  v1::ReplicaStatus& observer = *view.add_observers();
  observer.set_node_id(11);
  observer.set_log_end_offset(40);
  observer.set_last_caught_up_age_ms(60'000);
  EXPECT_EQ(Brief(Assess(view)), "healthy 1");
  EXPECT_EQ(Brief(Assess(view, {{2, {.result = Contact::kAnswers, .standby_id = 11}}})),
            "healthy 1 standby_unwatched");
  view.mutable_standby()->set_node_id(11);
  EXPECT_EQ(Brief(Assess(view)), "degraded 1 standby_behind");
  observer.set_last_caught_up_age_ms(5'000);
  EXPECT_EQ(Brief(Assess(view)), "healthy 1");
  view.clear_observers();
  view.mutable_standby()->set_fetch_age_ms(10'000);
  EXPECT_EQ(Brief(Assess(view)), "degraded 1 standby_behind");
}

TEST(HealthTest, NamesOversizedPartitionsAndMissingStandbys) {
  View view = HealthyView();
  v1::DataPlaneStatus::Service& service = *view.mutable_data_plane()->add_services();
  service.set_topic("carts");
  service.mutable_oversized()->set_count(1);
  service.mutable_oversized()->add_indexes(7);
  service.mutable_without_standby()->set_count(12);
  service.mutable_without_standby()->add_indexes(3);
  const v1::HealthReport report = Assess(view);
  ASSERT_EQ(report.problems_size(), 2);
  EXPECT_EQ(report.problems(0).kind(), "partitions_oversized");
  EXPECT_THAT(report.problems(0).text(), HasSubstr("Partition 7 of topic carts is busier"));
  EXPECT_EQ(report.problems(1).kind(), "partitions_without_standby");
  EXPECT_THAT(report.problems(1).text(), HasSubstr("Partitions 3 and 11 more of topic carts are"));
}

TEST(HealthTest, NamesTheWaitForTheBudgetOfMoves) {
  View view = HealthyView();
  view.mutable_data_plane()->add_services()->set_awaits_move_budget(true);
  const v1::HealthReport report = Assess(view);
  ASSERT_EQ(report.problems_size(), 1);
  EXPECT_EQ(report.problems(0).kind(), "levelling_waits");
}

TEST(HealthTest, ADownVoterIsCriticalOnlyWithoutFaultTolerance) {
  View view = HealthyView(5);
  Expire(view, 4);
  EXPECT_EQ(Brief(Assess(view)), "degraded 1 voter_down");
  EXPECT_EQ(Assess(view).problems(0).severity(), "warning");
  EXPECT_THAT(Assess(view).problems(0).text(), HasSubstr("Node 4 is down"));
  Expire(view, 2);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_down voter_down");
  EXPECT_EQ(Assess(view).problems(0).severity(), "critical");
}

TEST(HealthTest, LoadingVotersCommitWritesButAddNoFaultTolerance) {
  View view = HealthyView();
  Voter(view, 2).set_loading(true);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_behind");
  EXPECT_THAT(Assess(view).problems(0).text(), HasSubstr("still loading"));
  Voter(view, 3).set_loading(true);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_behind voter_behind");
}

TEST(HealthTest, AFullDiskAndAStoppedVoterStopWrites) {
  View view = HealthyView();
  Voter(view, 3).set_disk(v1::DISK_STATE_NO_ROOM);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_disk_full");
  Stall(view, 3);
  Expire(view, 2);
  EXPECT_EQ(Brief(Assess(view)), "unavailable 0 voter_down voter_disk_full");
  EXPECT_EQ(Assess(view).data_plane().state(), "unknown");
  EXPECT_EQ(SpareVoters(view), -1);
}

TEST(HealthTest, OnlyDeletionsWorkIfAMajorityIsLowOnSpace) {
  View view = HealthyView();
  Voter(view, 1).set_disk(v1::DISK_STATE_NO_ROOM);
  Voter(view, 2).set_disk(v1::DISK_STATE_NO_ROOM);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_disk_full voter_disk_full");
  EXPECT_THAT(Assess(view).quorum().summary(), HasSubstr("Only deletions work"));
}

TEST(HealthTest, AVoterIsBehindOnlyIfItStaysBehind) {
  View view = HealthyView();
  Stall(view, 2);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_behind");
  Voter(view, 2).set_last_caught_up_age_ms(200);
  EXPECT_EQ(Brief(Assess(view)), "healthy 1");
}

TEST(HealthTest, FollowersThatStopAppendingStopWrites) {
  View view = HealthyView();
  view.set_high_watermark(60);
  for (const int id : {2, 3}) {
    Stall(view, id);
    Voter(view, id).set_last_caught_up_age_ms(20'000);
  }
  EXPECT_EQ(Brief(Assess(view)), "unavailable 0 voter_behind voter_behind");
}

TEST(HealthTest, KilledVotersAreDownBeforeTheFetchTimeout) {
  View view = HealthyView();
  FailAddressCheck(view, 2, 100);
  FailAddressCheck(view, 3, 100);
  EXPECT_EQ(Brief(Assess(view)), "unavailable 0 voter_down voter_down");
}

TEST(HealthTest, AVoterThatFetchesFromAnotherAddressAddsNoFaultTolerance) {
  View view = HealthyView();
  FailAddressCheck(view, 2, 5'000);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_address");
  EXPECT_THAT(Assess(view).problems(0).fix(), HasSubstr("controller-advertised"));
  Expire(view, 3);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_address voter_down");
}

TEST(HealthTest, AnEmptyDirectoryIsMountedOrReplaced) {
  View view = HealthyView();
  Expire(view, 2);
  const v1::HealthReport by_observer = Assess(view, {{2, {.result = Contact::kEmpty}}});
  FailAddressCheck(view, 2, 5'000);
  Voter(view, 2).mutable_address_problem()->set_empty_data_directory(true);
  for (const v1::HealthReport& report : {by_observer, Assess(view)}) {
    ASSERT_EQ(Brief(report), "degraded 0 voter_empty");
    EXPECT_THAT(report.problems(0).fix(), HasSubstr("replace-disk --node-id 2 --dry-run"));
  }
}

TEST(HealthTest, AQuarantinedVoterDoesNotMakeAnotherLookDown) {
  View view = HealthyView();
  Voter(view, 2).set_disk(v1::DISK_STATE_QUARANTINED);
  view.set_failures_tolerated_now(0);
  EXPECT_EQ(Brief(Assess(view)), "degraded 0 voter_recovering");
}

TEST(HealthTest, TheObserversNetworkDoesNotChangeTheState) {
  EXPECT_EQ(Brief(Assess(HealthyView(), {{2, {.result = Contact::kFails}}})),
            "healthy 1 no_answer");
}

TEST(HealthTest, WithoutALeaderTheContactsDecide) {
  View view = HealthyView();
  view.set_active_controller(false);
  const Contact up{.result = Contact::kAnswers};
  EXPECT_EQ(Brief(Assess(view, {{1, up}, {2, {.result = Contact::kEmpty}}})),
            "unavailable 0 voter_empty voter_down");
  EXPECT_EQ(Brief(Assess(view, {{1, up}, {2, up}, {3, up}})), "unavailable 0 no_leader");
  EXPECT_EQ(Brief(Assess(view, {{1, {.result = Contact::kAnswers, .leader_id = 3}}})),
            "unknown 0 no_answer");
}

TEST(HealthTest, OfflinePartitionsAffectOnlyTheDataPlaneAndComeFirst) {
  View view = HealthyView(5);
  Expire(view, 5);
  for (int id = 1; id <= 12; ++id) {
    view.mutable_data_plane()->add_fenced_brokers(id);
  }
  view.mutable_data_plane()->set_active_broker_count(38);
  EXPECT_EQ(Assess(view).data_plane().state(), "degraded");
  view.mutable_data_plane()->set_offline_partition_count(7);
  const v1::HealthReport report = Assess(view);
  ASSERT_EQ(Brief(report), "degraded 1 partitions_offline voter_down brokers_fenced");
  EXPECT_EQ(report.data_plane().state(), "degraded");
  EXPECT_EQ(report.problems(0).area(), "data_plane");
  EXPECT_EQ(report.problems(1).area(), "quorum");
  EXPECT_THAT(report.problems(2).text(), HasSubstr("9, 10 and 2 more are fenced"));
  view.mutable_data_plane()->set_partition_count(7);
  EXPECT_EQ(Assess(view).data_plane().state(), "unavailable");
}

TEST(HealthTest, NamesDrainsAndDoesNotAskToStartARefusedBroker) {
  View view = HealthyView();
  view.mutable_data_plane()->add_drained_brokers(2);
  EXPECT_THAT(Assess(view).data_plane().summary(), HasSubstr("Broker 2 is drained"));
  view.mutable_data_plane()->add_fenced_brokers(3);
  auto& refused = *view.mutable_data_plane()->add_refused_brokers();
  refused.set_broker_id(3);
  refused.set_reason("it is too old");
  const v1::HealthReport report = Assess(view);
  ASSERT_EQ(Brief(report), "healthy 1 brokers_refused brokers_fenced");
  EXPECT_THAT(report.problems(0).text(), HasSubstr("it is too old"));
  EXPECT_THAT(report.problems(1).fix(), ::testing::Not(HasSubstr("Start")));
}

TEST(HealthTest, OnlyARestoredClusterIsCalledRestored) {
  View view = HealthyView();
  view.mutable_data_plane()->set_unfencing_disabled(true);
  EXPECT_EQ(Brief(Assess(view)), "healthy 1 unfencing_disabled");
  view.mutable_data_plane()->set_awaits_resume(true);
  EXPECT_EQ(Brief(Assess(view)), "healthy 1 awaits_resume");
  EXPECT_THAT(Assess(view).problems(0).fix(), HasSubstr("kvorumctl cluster resume"));
}

TEST(HealthTest, ALaggingBrokerDegradesTheDataPlane) {
  View view = HealthyView();
  view.mutable_data_plane()->add_lagging_brokers(3);
  EXPECT_EQ(Assess(view).data_plane().state(), "degraded");
  EXPECT_THAT(Assess(view).lagging_brokers(), ElementsAre(3));
  view.clear_data_plane();
  EXPECT_EQ(Assess(view).data_plane().state(), "unknown");
}

}  // namespace
}  // namespace kvorum::health
