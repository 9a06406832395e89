#include <fmt/format.h>

#include "server/commands/brokers/stop_check.h"
#include "server/kafka/kraft_files/export.h"
#include "server/metadata/restored_image.h"
#include "tests/unit/balance/balance_fixture.h"

namespace kvorum::controller {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using Verdict = v1::CheckStopResponse;

constexpr auto kIdle = v1::BalanceStatus::STATE_IDLE;
constexpr auto kBlocked = v1::BalanceStatus::STATE_BLOCKED;
constexpr const char* kRemoveOne = "remove_brokers { broker_ids: 1 }";
constexpr const char* kOnOneAndTwo = "assignments { replicas: [1, 2] }";

MATCHER_P(IsUnsafe, text, "") {
  return GetErrorReason(arg) == ErrorReason::UNSAFE_OPERATION &&
         MessageOf(arg).find(text) != std::string::npos;
}

class BalanceGuardsTest : public BalanceFixture {
 protected:
  // Starts to move topic t from brokers 1 and 2 to brokers 3 and 2. Broker 3 copies nothing.
  void StartSlowMove() {
    brokers[3].copies = false;
    ASSERT_TRUE(Alter(kRemoveOne).ok());
    ASSERT_TRUE(TickUntil([this] { return Reassigning() == 1; }, 10));
  }
  void AddThreeBrokersAndTopic() {
    AddBrokers(3);
    AddTopic("t", kOnOneAndTwo);
  }
  Verdict Check(const std::string& request) {
    return CheckStop(*committed, Parse<v1::CheckStopRequest>(request)).value();
  }
};

TEST_F(BalanceGuardsTest, CanStopCountsLaggingAndDrainedBrokers) {
  AddBrokers(3);
  AddTopic("t", "replication_factor: 3 min_insync_replicas: 2");
  EXPECT_EQ(Check("broker_ids: 1").verdict(), Verdict::VERDICT_YES);
  EXPECT_EQ(Check("broker_ids: [1, 2] accept_outage: true").verdict(), Verdict::VERDICT_NEVER);
  ASSERT_TRUE(Send<v1::DrainBrokerRequest>("broker_id: 1 if_safe: true").ok());
  EXPECT_THAT(Send<v1::DrainBrokerRequest>("broker_id: 2 if_safe: true"), IsUnsafe("t:0"));
  EXPECT_FALSE(committed->brokers().Find(BrokerId(2))->is_drained);

  brokers[1].is_up = brokers[1].copies = false;
  ASSERT_TRUE(TickUntil([this] { return IsFenced(1); }));
  brokers[1].is_up = true;
  ASSERT_TRUE(Send<v1::UndrainBrokerRequest>("broker_id: 1").ok());
  ASSERT_TRUE(TickUntil([this] { return !IsFenced(1); }));
  const Verdict waits = Check("broker_ids: 2");
  EXPECT_EQ(waits.verdict(), Verdict::VERDICT_WAIT);
  EXPECT_THAT(waits.partitions(0).remaining_isr(), ElementsAre(3));
  brokers[1].copies = true;
  Tick(2);
  EXPECT_EQ(Check("broker_ids: 2").verdict(), Verdict::VERDICT_YES);
}

TEST_F(BalanceGuardsTest, CanStopConsidersTheTargetOfAReassignment) {
  AddBrokers(6);
  AddTopic("t", "assignments { replicas: [1, 2, 3] } min_insync_replicas: 2");
  brokers[6].copies = false;
  ASSERT_TRUE(Send<v1::AlterPartitionReassignmentsRequest>(
                  "partitions { topic { name: 't' } replicas: [4, 5, 6] }")
                  .ok());
  Tick(5);
  ASSERT_EQ(PartitionOf("t").isr.size(), 5);
  EXPECT_EQ(Check("broker_ids: [4, 5]").verdict(), Verdict::VERDICT_NEVER);
  EXPECT_EQ(Check("").batches_size(), 3);
  ASSERT_TRUE(Send<v1::DrainBrokerRequest>("broker_id: 4 if_safe: true").ok());
  EXPECT_THAT(Send<v1::DrainBrokerRequest>("broker_id: 5 if_safe: true"), IsUnsafe("t:0"));
  EXPECT_EQ(Check("broker_ids: 1").verdict(), Verdict::VERDICT_YES);
}

TEST_F(BalanceGuardsTest, EveryBrokerLeadsAPartitionOfANewTopic) {
  for (int32_t id = 1; id <= 9; ++id) {
    AddBroker(id, std::to_string(id % 3));
  }
  AddTopic("t", "partition_count: 9 replication_factor: 3");
  for (int32_t id = 1; id <= 9; ++id) {
    EXPECT_EQ(LeadersOn(id), 1);
    EXPECT_EQ(ReplicasOn(id), 3);
  }
}

TEST_F(BalanceGuardsTest, ExclusiveTopicsAreNeitherMovedNorReplicated) {
  AddBrokers(2);
  AddTopic("shards", "partition_count: 12 exclusive: true");
  AddTopic("t", "partition_count: 6 replication_factor: 1");
  AddBroker(3);
  EXPECT_THAT(MessageOf(Alter("set_replicas { topic: 'shards' replication_factor: 2 }")),
              testing::HasSubstr("is exclusive"));
  ASSERT_TRUE(Alter("action: ACTION_REBALANCE").ok());
  EXPECT_EQ(Settle().outcome().result(), v1::BalanceOutcome::RESULT_REACHED);
  EXPECT_EQ(ReplicasOn(3), 2);
}

TEST_F(BalanceGuardsTest, RestartPlanHasOneBatchForEachRack) {
  for (int32_t id = 1; id <= 6; ++id) {
    AddBroker(id, std::to_string(id % 3));
  }
  AddTopic("t", "partition_count: 24 replication_factor: 3 min_insync_replicas: 2");
  AddTopic("single", "replication_factor: 1");
  EXPECT_EQ(Check("").verdict(), Verdict::VERDICT_NEVER);
  EXPECT_EQ(Check("").partition_count(), 1);
  const Verdict plan = Check("accept_outage: true");
  EXPECT_EQ(plan.verdict(), Verdict::VERDICT_YES);
  ASSERT_EQ(plan.batches_size(), 3);
  for (const auto& batch : plan.batches()) {
    ASSERT_EQ(batch.broker_ids_size(), 2);
    const std::string request = fmt::format("broker_ids: [{}, {}] accept_outage: true",
                                            batch.broker_ids(0), batch.broker_ids(1));
    EXPECT_EQ(Check(request).verdict(), Verdict::VERDICT_YES);
  }
}

TEST_F(BalanceGuardsTest, RefusesIfTheMinimumMayBeInTheFilesOfKafkaBrokers) {
  AddThreeBrokersAndTopic();
  MetadataDelta delta(*committed);
  delta.Replay(Parse<v1::MetadataRecord>("kafka_cluster { generation: 99 listener_name: 'C' }"),
               committed->provenance().end_offset);
  committed = delta.Apply(committed->provenance());
  FailOver();
  for (const absl::Status& status : {Alter(kRemoveOne), Alter("action: ACTION_REBALANCE"),
                                     Alter("set_replicas { topic: 't' replication_factor: 3 }"),
                                     CheckStop(*committed, {}).status(),
                                     Send<v1::DrainBrokerRequest>("broker_id: 1 if_safe: true")}) {
    EXPECT_THAT(status, IsUnsafe("config set --broker-default min.insync.replicas"));
  }
  SetConfig("t", "min.insync.replicas", "1");
  EXPECT_TRUE(Alter(kRemoveOne).ok());
}

TEST_F(BalanceGuardsTest, ImpossibleGoalsChangeNothing) {
  AddBrokers(2);
  AddTopic("t", kOnOneAndTwo);
  EXPECT_THAT(Alter(kRemoveOne), IsUnsafe("only 1 brokers"));
  EXPECT_THAT(Alter("set_replicas { topic: 't' replication_factor: 3 }"), IsUnsafe("only 2"));
  SetConfig("t", "min.insync.replicas", "2");
  EXPECT_THAT(Alter("set_replicas { topic: 't' replication_factor: 1 }"), IsUnsafe("lower it"));
  brokers[2].capacity = 40 * kMegabyte;
  AddBroker(3, "", 30 * kMegabyte);
  EXPECT_THAT(Alter(kRemoveOne), IsUnsafe("disk limit of 80%"));
  for (const char* change :
       {"", "remove_brokers {}", "remove_brokers { broker_ids: 9 }", "set_replicas { topic: 't' }",
        "set_replicas { topic: 'x' replication_factor: 1 }", "settings { heal_after_ms: -1 }",
        "settings { rate_bytes_per_second: 0 }", "settings { disk_limit_percent: 91 }"}) {
    EXPECT_FALSE(Alter(change).ok()) << change;
  }
  EXPECT_EQ(committed->balance().stored, nullptr);
}

TEST_F(BalanceGuardsTest, AWritePauseNeedsConsent) {
  AddBrokers(2);
  AddTopic("t", "assignments { replicas: 1 }");
  SetConfig("", "min.insync.replicas", "2");
  EXPECT_THAT(Alter(kRemoveOne), IsUnsafe("--accept-write-pause"));
  ASSERT_TRUE(Alter(kRemoveOne + std::string("consent { accept_write_pause: true }")).ok());
  EXPECT_EQ(Settle().state(), kIdle);
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(2));
}

TEST_F(BalanceGuardsTest, ARemovedBrokerGetsNoReplicasUntilItIsUnregistered) {
  AddThreeBrokersAndTopic();
  ASSERT_TRUE(Alter(kRemoveOne).ok());
  EXPECT_EQ(Settle().state(), kIdle);
  AddTopic("u", "partition_count: 6 replication_factor: 2", [] { return 1; });
  Send<v1::AlterPartitionReassignmentsRequest>("partitions { topic { name: 't' } replicas: 1 }")
      .IgnoreError();
  EXPECT_EQ(ReplicasOn(1), 0);
  brokers.erase(1);
  ASSERT_TRUE(Send<v1::UnregisterBrokerRequest>("broker_id: 1").ok());
  Tick(3);
  EXPECT_FALSE(HasBalanceGoals(committed->balance().state()));
  ASSERT_TRUE(Alter("action: ACTION_CANCEL").ok());  // deletes the outcome
  EXPECT_EQ(committed->balance().stored, nullptr);
}

TEST_F(BalanceGuardsTest, MovesNeedSizesOrConsent) {
  AddThreeBrokersAndTopic();
  brokers[3].reports = false;
  Tick(61);
  ASSERT_TRUE(Alter(kRemoveOne).ok());
  EXPECT_THAT(Settle().problems(), Contains(HasSubstr("--by-count")));
  ASSERT_TRUE(Alter(kRemoveOne + std::string("consent { by_count: true }")).ok());
  EXPECT_EQ(Settle().state(), kIdle);
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(3, 2));
}

TEST_F(BalanceGuardsTest, ChangesOnlyItsOwnThrottles) {
  AddThreeBrokersAndTopic();
  SetConfig("t", kLeaderThrottles, "0:2,7:7");
  SetConfig("", kLeaderThrottleRate, "123456");
  StartSlowMove();
  EXPECT_EQ(Config("t", kLeaderThrottles), "0:2,7:7,0:1");
  EXPECT_EQ(Config("", kFollowerThrottleRate), "50000000");
  EXPECT_THAT(kafka::ExportToKraft(committed, {}).status(), IsUnsafe("throttles"));

  SetConfig("t", kFollowerThrottles, "5:5");  // as Kafka's tool would overwrite it
  ASSERT_TRUE(Alter("settings { rate_bytes_per_second: 7000 }").ok());
  FailOver();
  Tick(3);
  EXPECT_EQ(Config("t", kFollowerThrottles), "5:5,0:3");
  EXPECT_EQ(Config("", kFollowerThrottleRate), "7000");

  ASSERT_TRUE(Alter("action: ACTION_CANCEL").ok());
  EXPECT_EQ(Settle().state(), kIdle);
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(1, 2));
  EXPECT_EQ(Config("t", kLeaderThrottles), "0:2,7:7");
  EXPECT_EQ(Config("t", kFollowerThrottles), "5:5");
  EXPECT_EQ(Config("", kLeaderThrottleRate), "123456");
  EXPECT_EQ(Config("", kFollowerThrottleRate), "");
}

TEST_F(BalanceGuardsTest, AMoveStartsOnlyAfterItsBrokersHaveAppliedTheThrottles) {
  AddThreeBrokersAndTopic();
  ASSERT_TRUE(Alter(kRemoveOne).ok());
  ASSERT_TRUE(TickUntil([this] { return committed->balance().HasThrottles(); }));
  brokers[3].is_up = false;
  Tick(3);
  EXPECT_EQ(Reassigning(), 0);
  brokers[3].is_up = true;
  Tick(2);
  EXPECT_EQ(Reassigning(), 1);
}

TEST_F(BalanceGuardsTest, ALeftoverWildcardBlocksAllMoves) {
  AddThreeBrokersAndTopic();
  AddTopic("other", "assignments { replicas: 2 }");
  SetConfig("other", kFollowerThrottles, "*");
  ASSERT_TRUE(Alter(kRemoveOne).ok());
  Tick(5);
  EXPECT_EQ(Status().state(), kBlocked);
  EXPECT_THAT(Status().problems(), Contains(HasSubstr("config unset --topic other")));
  EXPECT_EQ(Config("", kFollowerThrottleRate), "");
  SetConfig("other", kFollowerThrottles, "");
  EXPECT_EQ(Settle().state(), kIdle);
  EXPECT_EQ(ReplicasOn(1), 0);
}

TEST_F(BalanceGuardsTest, AStalledMoveIsCancelledAndRetriedLater) {
  AddThreeBrokersAndTopic();
  StartSlowMove();
  const v1::BalanceStatus status = Settle();
  EXPECT_EQ(status.stalled_moves(), 1);
  EXPECT_THAT(status.problems(), Contains(HasSubstr("no progress")));
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(1, 2));
  brokers[3].copies = true;
  EXPECT_TRUE(TickUntil([this] { return ReplicasOn(1) == 0; }));
}

TEST_F(BalanceGuardsTest, AMoveToAFillingDiskIsCancelled) {
  AddThreeBrokersAndTopic();
  AddTopic("other", "assignments { replicas: 3 }");
  StartSlowMove();
  sizes[{committed->topics().Find("other")->id, 0}] = 950 * kMegabyte;
  Tick(5);
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(1, 2));
  EXPECT_THAT(Settle().problems(), Contains(HasSubstr("disk limit")));
}

TEST_F(BalanceGuardsTest, ARestorePausesARemovalAndRevertsNothing) {
  AddThreeBrokersAndTopic();
  StartSlowMove();
  const auto restored = RestoredImage(committed, RestoredBrokers::kHeldBack, 0).value();
  const BalanceInput input{.image = restored,
                           .state = CurrentBalance(*restored, kGeneration + 1),
                           .now = now.now,
                           .sizes = {},
                           .heartbeat_ages = {},
                           .memory = {}};
  const BalanceRound round = PlanBalanceRound(input);
  EXPECT_EQ(round.status.state(), v1::BalanceStatus::STATE_PAUSED);
  EXPECT_EQ(round.status.running_size(), 1);
  EXPECT_TRUE(round.decisions.cancels.empty() && round.decisions.new_moves.empty());
}

TEST_F(BalanceGuardsTest, NothingStartsWhilePaused) {
  AddThreeBrokersAndTopic();
  ASSERT_TRUE(Alter("action: ACTION_PAUSE").ok());
  ASSERT_TRUE(Alter(kRemoveOne).ok());
  Tick(20);
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(1, 2));
  ASSERT_TRUE(Alter("action: ACTION_RESUME").ok());
  Settle();
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(3, 2));
}

TEST_F(BalanceGuardsTest, HealsOnlyIfEnabledAndAfterTheDelay) {
  AddThreeBrokersAndTopic();
  brokers[1].is_up = false;
  Tick(200);
  ASSERT_TRUE(Send<v1::DrainBrokerRequest>("broker_id: 1").ok());
  ASSERT_TRUE(Alter("settings { heal_after_ms: 60000 }").ok());
  Tick(100);
  EXPECT_THAT(Status().notes(), Contains(HasSubstr("because it is drained")));
  FailOver();
  ASSERT_TRUE(Send<v1::UndrainBrokerRequest>("broker_id: 1").ok());
  Tick(55);
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(1, 2));
  Tick(20);
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(3, 2));
}

TEST_F(BalanceGuardsTest, LargeFailuresStartNoHealing) {
  for (int32_t id = 1; id <= 24; ++id) {
    AddBroker(id, std::to_string((id - 1) / 2));
  }
  AddTopic("t", "partition_count: 24 replication_factor: 3");
  ASSERT_TRUE(Alter("settings { heal_after_ms: 30000 }").ok());
  after_tick = [this] { EXPECT_EQ(Reassigning(), 0); };
  brokers[1].is_up = brokers[2].is_up = false;
  Tick(60);
  EXPECT_THAT(Status().problems(), Contains(HasSubstr("all brokers of rack 0")));
  brokers[3].is_up = brokers[5].is_up = false;
  Tick(20);
  brokers[2].is_up = true;
  Tick(60);
  EXPECT_THAT(Status().problems(), Contains(HasSubstr("3 of 24 brokers")));
}

TEST_F(BalanceGuardsTest, ANewBrokerIsFilledOnlyIfEnabled) {
  AddBrokers(2);
  AddTopic("t", "partition_count: 12 replication_factor: 2");
  AddBroker(3);
  ASSERT_TRUE(Alter("settings { on_new_broker: true }").ok());
  Tick(20);
  EXPECT_EQ(ReplicasOn(3), 0);
  AddBroker(4);
  Tick(3);
  EXPECT_EQ(Settle().state(), kIdle);
  EXPECT_EQ(ReplicasOn(4), 6);
}

}  // namespace
}  // namespace kvorum::controller
