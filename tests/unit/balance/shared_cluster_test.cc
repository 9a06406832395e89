#include "tests/unit/balance/balance_fixture.h"

namespace kvorum::controller {
namespace {

// Brokers 1 to 3 serve the topic "store", and brokers 4 and 5 serve "index".
class SharedClusterTest : public BalanceFixture {
 protected:
  void SetUp() override {
    BalanceFixture::SetUp();
    for (int32_t id = 1; id <= 5; ++id) {
      AddServer(id, id <= 3 ? "store" : "index", id <= 3 ? "" : "a");
    }
    AddTopic("store", "partition_count: 12 replication_factor: 2");
    AddTopic("index", "partition_count: 2 replication_factor: 1");
    ASSERT_TRUE(
        Send<v1::CreateTopicsRequest>("topics { name: 'jobs' partition_count: 4 exclusive: true }")
            .ok());
  }

  void AddServer(int32_t id, const std::string& topic, const std::string& rack = "") {
    v1::RegisterBrokerRequest request = Registration(id);
    request.add_topics(topic);
    request.set_rack(rack);
    AddBroker(request, 1000 * kMegabyte);
  }
};

TEST_F(SharedClusterTest, ARebalanceStaysWithinEachService) {
  AddServer(6, "store");
  AddServer(7, "jobs");
  ASSERT_TRUE(Alter("action: ACTION_REBALANCE").ok());
  const v1::BalanceStatus status = Settle();
  EXPECT_EQ(status.outcome().result(), v1::BalanceOutcome::RESULT_REACHED);
  EXPECT_EQ(status.brokers_size(), 6);
  EXPECT_EQ(ReplicasOn(6), 6);
  EXPECT_EQ(ReplicasOn(4) + ReplicasOn(5), 2);
}

TEST_F(SharedClusterTest, HealingIgnoresTheNodesOfExclusiveTopics) {
  AddServer(7, "jobs");
  brokers[7].reports = false;
  ASSERT_TRUE(Alter("settings { heal_after_ms: 20000 }").ok());
  brokers[1].is_up = false;
  EXPECT_TRUE(TickUntil([&] { return ReplicasOn(1) == 0; }, /*limit=*/200));
  EXPECT_EQ(ReplicasOn(2) + ReplicasOn(3), 24);
  EXPECT_THAT(Settle().problems(), testing::IsEmpty());
}

TEST_F(SharedClusterTest, AGoalThatNeedsTheBrokersOfAnotherServiceIsRefused) {
  for (const char* change : {"set_replicas { topic: 'index' replication_factor: 3 }",
                             "remove_brokers { broker_ids: [1, 2] }"}) {
    EXPECT_EQ(GetErrorReason(Alter(change)), ErrorReason::UNSAFE_OPERATION) << change;
  }
}

}  // namespace
}  // namespace kvorum::controller
