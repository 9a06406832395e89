#include "tests/unit/balance/balance_fixture.h"

namespace kvorum::controller {
namespace {

class UnusualBrokersTest : public BalanceFixture {
 protected:
  static constexpr const char* kRebalance = "action: ACTION_REBALANCE";

  // Gives each of six brokers in two racks 21 replicas.
  void CreateCluster(int64_t capacity = 10'000 * kMegabyte) {
    for (int32_t id = 1; id <= 6; ++id) {
      AddBroker(id, id % 2 == 0 ? "a" : "b", capacity);
    }
    AddTopic("t", "partition_count: 42 replication_factor: 3");
  }

  void LoseAndHeal(int32_t id) {
    ASSERT_TRUE(Alter("settings { heal_after_ms: 20000 }").ok());
    brokers[id].is_up = false;
    EXPECT_TRUE(TickUntil([&] { return ReplicasOn(id) == 0; }, /*limit=*/200));
  }
};

TEST_F(UnusualBrokersTest, ElasticVolumesAreHealed) {
  CreateCluster(INT64_MAX);
  LoseAndHeal(1);
  EXPECT_EQ(Settle().brokers(1).disk_used_bytes(), brokers[2].used());
}

TEST_F(UnusualBrokersTest, AnElasticVolumeGetsAnAverageShare) {
  CreateCluster();
  AddBroker(7, "a", INT64_MAX);
  ASSERT_TRUE(Alter(kRebalance).ok());
  EXPECT_EQ(Settle().outcome().result(), v1::BalanceOutcome::RESULT_REACHED);
  EXPECT_EQ(ReplicasOn(7), 18);
  LoseAndHeal(2);
  EXPECT_NEAR(ReplicasOn(7), 21, 1);
}

TEST_F(UnusualBrokersTest, ARebalanceIsRefusedUntilBrokersWithoutARackAreRemoved) {
  CreateCluster();
  AddBroker(7);
  AddBroker(8);
  const absl::Status refused = Alter(kRebalance);
  EXPECT_EQ(GetErrorReason(refused), ErrorReason::UNSAFE_OPERATION);
  EXPECT_THAT(MessageOf(refused), testing::HasSubstr("brokers 7, 8"));
  ASSERT_TRUE(Alter("remove_brokers { broker_ids: [7, 8] }").ok());
  ASSERT_TRUE(Alter(kRebalance).ok());
  EXPECT_EQ(Settle().state(), v1::BalanceStatus::STATE_IDLE);
}

TEST_F(UnusualBrokersTest, HealingContinuesWhileAnAutomaticRebalanceWaitsForARack) {
  CreateCluster();
  ASSERT_TRUE(Alter("settings { on_new_broker: true }").ok());
  AddBroker(7);
  Tick(5);
  EXPECT_THAT(Settle().problems(), testing::ElementsAre(testing::HasSubstr("on broker 7")));
  EXPECT_EQ(ReplicasOn(7), 0);
  LoseAndHeal(1);
}

TEST_F(UnusualBrokersTest, RepairsDoNotPreferABrokerWithoutARack) {
  CreateCluster();
  AddBroker(7, "", 10'000 * kMegabyte);
  ASSERT_TRUE(Alter("set_replicas { topic: 't' replication_factor: 4 }").ok());
  EXPECT_EQ(Settle().state(), v1::BalanceStatus::STATE_IDLE);
  EXPECT_NEAR(ReplicasOn(7), 24, 2);
  LoseAndHeal(1);
  EXPECT_NEAR(ReplicasOn(7), 28, 3);
}

}  // namespace
}  // namespace kvorum::controller
