#include "tests/unit/balance/balance_fixture.h"

namespace kvorum::controller {
namespace {

using testing::Contains;
using testing::HasSubstr;

class BalanceOutcomeTest : public BalanceFixture {
 protected:
  using Outcome = v1::BalanceOutcome;
  static constexpr const char* kRebalance = "action: ACTION_REBALANCE";

  void GrowToFourBrokers() {
    AddBrokers(3);
    AddTopic("t", "partition_count: 16 replication_factor: 3");
    AddBroker(4);
    ASSERT_TRUE(Alter("settings { rate_bytes_per_second: 1000000 }").ok());
  }
  Outcome Rebalance() {
    EXPECT_TRUE(Alter(kRebalance).ok());
    return Settle().outcome();
  }
};

TEST_F(BalanceOutcomeTest, ARebalanceFollowsItsDryRunThroughARollingRestart) {
  GrowToFourBrokers();
  const v1::BalanceStatus dry_run = Status(kRebalance);
  ASSERT_TRUE(Alter(kRebalance).ok());
  copy_rate = 2 * kMegabyte;
  for (int32_t id = 4; id >= 1; --id) {
    Tick(2);
    brokers[id].is_up = false;
    Tick(40);
    EXPECT_EQ(Status().outcome().result(), Outcome::RESULT_PENDING);
    EXPECT_THAT(Status().problems(),
                Contains(HasSubstr(fmt::format("waits for broker {}, which is fenced", id))));
    brokers[id].is_up = true;
  }
  Tick(3);
  EXPECT_EQ(Settle().outcome().result(), Outcome::RESULT_REACHED);
  EXPECT_EQ(copied_bytes, dry_run.remaining_bytes());
  for (const auto& move : dry_run.planned()) {
    EXPECT_TRUE(Without(ToBrokers(move.target()), PartitionOf("t", move.partition_index()).replicas)
                    .empty());
  }
  for (int32_t id = 1; id <= 4; ++id) {
    EXPECT_EQ(ReplicasOn(id), 12);
    EXPECT_EQ(LeadersOn(id), 4);
  }
}

TEST_F(BalanceOutcomeTest, AnEmptyBrokerIsAwaitedForTenMinutes) {
  GrowToFourBrokers();
  brokers[4].is_up = false;
  ASSERT_TRUE(TickUntil([this] { return IsFenced(4); }));
  ASSERT_TRUE(Alter(kRebalance).ok());
  Tick(590);
  EXPECT_EQ(Status().state(), v1::BalanceStatus::STATE_BLOCKED);
  Tick(20);
  EXPECT_THAT(Settle().outcome().reasons(), Contains(HasSubstr("Broker 4 stays empty")));
}

TEST_F(BalanceOutcomeTest, ACancellationIsKeptUntilTheNextOne) {
  GrowToFourBrokers();
  ASSERT_TRUE(Alter(kRebalance).ok());
  Tick(3);
  ASSERT_TRUE(Alter("action: ACTION_CANCEL").ok());
  EXPECT_EQ(Settle().outcome().result(), Outcome::RESULT_CANCELLED);
  FailOver();
  EXPECT_TRUE(Status().has_outcome());
  ASSERT_TRUE(Alter("action: ACTION_CANCEL").ok());
  EXPECT_FALSE(Status().has_outcome());
}

TEST_F(BalanceOutcomeTest, NamesTheGoalsThatCannotBeReached) {
  AddBrokers(2);
  AddTopic("t", "assignments { replicas: 1 }", [] { return 850 * kMegabyte; });
  EXPECT_THAT(Status(kRebalance).notes(), Contains(HasSubstr("stays over the limit")));
  const Outcome outcome = Rebalance();
  EXPECT_EQ(outcome.result(), Outcome::RESULT_BEST_POSSIBLE);
  EXPECT_TRUE(outcome.exceeds_disk_limit());
  EXPECT_THAT(outcome.reasons(), Contains(HasSubstr("of its share of the bytes")));
}

TEST_F(BalanceOutcomeTest, RelievesOneFullDirectoryOfAnEvenBroker) {
  AddBrokers(2);
  brokers[1].disk_count = 2;
  brokers[1].other_bytes = 340 * kMegabyte;
  AddTopic("t", "partition_count: 40 replication_factor: 1", [] { return 10 * kMegabyte; });
  EXPECT_FALSE(Rebalance().exceeds_disk_limit());
  EXPECT_GE(RoomOn(ReportOf(brokers[1]).volumes(0), 0.8), 0);
  EXPECT_EQ(ReportOf(brokers[1]).volumes(1).log_count(), 10);
  const int64_t copied = copied_bytes;
  Rebalance();
  EXPECT_EQ(copied_bytes, copied);
}

TEST_F(BalanceOutcomeTest, WaitsForDeletedFilesBeforeItRelievesADiskAgain) {
  AddBrokers(2);
  brokers[1].other_bytes = 650 * kMegabyte;
  AddTopic("t", "partition_count: 40 replication_factor: 1", [] { return 10 * kMegabyte; });
  after_tick = [this] { brokers[1].other_bytes = 650 * kMegabyte + copied_bytes; };
  ASSERT_TRUE(Alter(kRebalance).ok());
  Tick(60);
  EXPECT_EQ(ReplicasOn(1), 14);
  EXPECT_THAT(Status().notes(), Contains(HasSubstr("broker 1 to delete")));
}

TEST_F(BalanceOutcomeTest, OnlyRepairsMoveAnExcludedTopic) {
  GrowToFourBrokers();
  ASSERT_TRUE(Alter("settings { excluded_topics { patterns: ['t*', 'u.*'] } }").ok());
  EXPECT_FALSE(Alter("settings { excluded_topics { patterns: '^t$' } }").ok());
  EXPECT_THAT(Status().notes(), testing::ElementsAre(HasSubstr("u.* matches no topic")));
  EXPECT_EQ(Rebalance().result(), Outcome::RESULT_BEST_POSSIBLE);
  EXPECT_EQ(ReplicasOn(4), 0);
  ASSERT_TRUE(Alter("remove_brokers { broker_ids: 1 }").ok());
  EXPECT_EQ(Settle().outcome().result(), Outcome::RESULT_REACHED);
  EXPECT_EQ(ReplicasOn(1), 0);
  ASSERT_TRUE(Alter("settings { excluded_topics {} }").ok());
  EXPECT_FALSE(Status().settings().has_excluded_topics());
}

TEST_F(BalanceOutcomeTest, NamesTheBrokersThatHealingCannotUse) {
  AddBrokers(2);
  brokers[2].reports = false;
  Tick(61);
  EXPECT_TRUE(Status().problems().empty());
  const v1::BalanceStatus status = Status("settings { heal_after_ms: 60000 }");
  EXPECT_THAT(status.healing_lacks_sizes_of(), testing::ElementsAre(2));
  EXPECT_THAT(status.problems(), Contains(HasSubstr("Healing is on")));
  EXPECT_EQ(status.state(), v1::BalanceStatus::STATE_IDLE);
}

}  // namespace
}  // namespace kvorum::controller
