#include "server/controller/balance/copy_budget.h"
#include "tests/unit/balance/balance_fixture.h"

namespace kvorum::controller {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Topic t is on brokers 1 and 2. Broker 3 copies nothing until a test allows it.
class BalanceMovesTest : public BalanceFixture {
 protected:
  void SetUp() override {
    BalanceFixture::SetUp();
    AddBrokers(3);
    AddTopic("t", "assignments { replicas: [1, 2] }");
    brokers[3].copies = false;
  }
  void Start(const std::string& change = "remove_brokers { broker_ids: 2 }") {
    ASSERT_EQ(Alter(change), absl::OkStatus());
    ASSERT_TRUE(TickUntil([this] { return Reassigning() > 0; }, 10));
  }
  static std::string Manual(const std::string& replicas, int64_t rate = 7000) {
    return fmt::format(
        "reassign {{ partitions {{ topic: 't' replicas: [{}] }} rate_bytes_per_second: {} }}",
        replicas, rate);
  }
  bool IsRevertedWithin(int seconds) {
    return TickUntil([this] { return Reassigning() == 0; }, seconds);
  }
};

TEST_F(BalanceMovesTest, OnlyALongFenceRevertsAMove) {
  Start();
  brokers[3].is_up = false;
  EXPECT_FALSE(IsRevertedWithin(280));
  EXPECT_THAT(Status().problems(), testing::Contains(HasSubstr("t:0 waits for broker 3")));
  EXPECT_TRUE(IsRevertedWithin(60));
}

TEST_F(BalanceMovesTest, WithoutOffsetsAShrinkingCopyMakesProgress) {
  Start();
  brokers[3].logs[KeyOfTopic("t")] = kMegabyte;
  after_tick = [this] { --brokers[3].logs[KeyOfTopic("t")]; };
  EXPECT_FALSE(IsRevertedWithin(700));
}

TEST_F(BalanceMovesTest, WithOffsetsOnlyAFallingLagIsProgress) {
  Start();
  const PartitionKey key = KeyOfTopic("t");
  brokers[1].end_offsets[key] = 10'000;
  after_tick = [&] { ++brokers[3].end_offsets[key]; };
  EXPECT_FALSE(IsRevertedWithin(700));
  after_tick = [&] {
    ++brokers[3].logs[key];
    ++brokers[3].end_offsets[key];
    brokers[1].end_offsets[key] += 2;
  };
  EXPECT_TRUE(IsRevertedWithin(700));
}

TEST_F(BalanceMovesTest, TheLeadersRateAllowsForFollowersThatAreInSync) {
  write_rates[KeyOfTopic("t")] = 4 * kMegabyte;
  Start();
  Tick(10);
  EXPECT_EQ(Config("", kLeaderThrottleRate), "55000000");
  EXPECT_EQ(Config("", kFollowerThrottleRate), "50000000");
  brokers[3].copies = true;
  Settle();
  EXPECT_EQ(Config("", kLeaderThrottleRate), "");
}

TEST_F(BalanceMovesTest, SmallCopiesAreLimitedByTheirBytes) {
  std::string assignments;
  for (int i = 0; i < 65; ++i) {
    assignments += fmt::format("assignments {{ partition_index: {} replicas: [1, 2] }}", i);
  }
  AddTopic("small", assignments, [] { return kMegabyte; });
  ASSERT_TRUE(Alter("settings { rate_bytes_per_second: 2000000 }").ok());
  Start("set_replicas { topic: 'small' replication_factor: 3 }");
  Tick(5);
  EXPECT_EQ(Reassigning(), 2 * kSecondsInFlight);
  ASSERT_TRUE(Alter("settings { rate_bytes_per_second: 50000000 }").ok());
  Tick(6);
  EXPECT_EQ(Reassigning(), kMaxMovesPerBroker);
}

TEST_F(BalanceMovesTest, AManualMoveIsThrottledUntilItEnds) {
  Start(Manual("3, 1"));
  EXPECT_EQ(Config("t", kFollowerThrottles), "0:3");
  EXPECT_EQ(Config("", kFollowerThrottleRate), "7000");
  EXPECT_THAT(MessageOf(Alter(Manual("3, 2"))), HasSubstr("already moving"));
  ASSERT_TRUE(Alter(Manual("3, 1", 9000)).ok());
  FailOver();
  EXPECT_FALSE(IsRevertedWithin(700));
  EXPECT_EQ(Config("", kFollowerThrottleRate), "9000");
  brokers[3].copies = true;
  Settle();
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(3, 1));
  EXPECT_TRUE(committed->configs().configs.empty());
  EXPECT_EQ(committed->balance().stored, nullptr);
}

TEST_F(BalanceMovesTest, ACancelledManualMoveDoesNotStartAgain) {
  Start(Manual("1, 3"));
  ASSERT_TRUE(Send<v1::AlterPartitionReassignmentsRequest>(
                  "partitions { topic { name: 't' } cancel: true }")
                  .ok());
  Tick(5);
  EXPECT_THAT(ReplicasOf("t"), ElementsAre(1, 2));
  EXPECT_TRUE(committed->configs().configs.empty());
}

TEST_F(BalanceMovesTest, InvalidManualMovesChangeNothing) {
  for (const std::string& change : {Manual(""), Manual("1, 1"), Manual("9"), Manual("3", 1)}) {
    EXPECT_FALSE(Alter(change).ok()) << change;
  }
  SetConfig("t", kLeaderThrottles, "*");
  EXPECT_THAT(MessageOf(Alter(Manual("3"))), HasSubstr("config unset"));
  EXPECT_EQ(committed->balance().stored, nullptr);
}

TEST(WriteMeterTest, SkipsDeletionsAndTheCopyOfANewLeader) {
  WriteMeter meter;
  const auto observe = [&meter](int32_t leader, int seconds, int64_t bytes) {
    meter.Observe(BrokerId(leader), TimePoint(std::chrono::seconds(seconds)), bytes);
    return meter.rate();
  };
  EXPECT_EQ(observe(1, 100, 50'000), 0);
  EXPECT_DOUBLE_EQ(observe(1, 110, 51'000), 100);
  EXPECT_DOUBLE_EQ(observe(1, 120, 30'000), 100);
  EXPECT_DOUBLE_EQ(observe(2, 121, 5), 100);
  EXPECT_DOUBLE_EQ(observe(2, 130, 31'000), 100);
  EXPECT_NEAR(observe(2, 140, 34'000), 200, 2);
  EXPECT_NEAR(observe(2, 900, 35'000), 200, 2);
  EXPECT_FALSE(meter.is_current());
  EXPECT_DOUBLE_EQ(observe(2, 910, 35'070), 7);
}

}  // namespace
}  // namespace kvorum::controller
