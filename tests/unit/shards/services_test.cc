#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/commands/placement/served_topics.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/restored_image.h"
#include "tests/unit/shards/services_fixture.h"

namespace kvorum::controller {
namespace {

using std::chrono::seconds;

// A recovery or a new cluster uses the offsets of the lost log again.
TEST(EphemeralIdTest, NodesThatRegisterAtOneOffsetOfTwoLogsGetDifferentIds) {
  struct Cluster : ServicesTest {
    void TestBody() override {}
    v1::ClaimPartitionsRequest Register(char process) {
      SetUp();
      incarnation = process;
      return nodes.at(Arrive());
    }
  };
  const v1::ClaimPartitionsRequest lost = Cluster().Register(10);
  const v1::ClaimPartitionsRequest later = Cluster().Register(20);
  ASSERT_EQ(lost.broker_epoch(), later.broker_epoch());
  EXPECT_NE(lost.broker_id(), later.broker_id());
}

TEST_F(ServicesTest, TheOwnerServesUntilTheTargetIsReadyAndLeadsUntilItReleases) {
  const int32_t second = Arrive();
  v1::PartitionSet one = Sync(second).incoming(0);
  EXPECT_EQ(one.partition_indexes_size(), 3);
  EXPECT_EQ(Sync(first).revoked_tokens_size(), 0);
  one.mutable_partition_indexes()->Truncate(1);
  *Progress(second).add_ready() = one;
  Sync(second);
  controller().Deactivate();
  Activate();
  EXPECT_EQ(Sync(first).releasing_tokens_size(), 1);
  EXPECT_EQ(LeadersOn(second), 0);
  const size_t batches = log.batches.size();
  Sync(first);
  EXPECT_EQ(log.batches.size(), batches + 1);
  EXPECT_EQ(LeadersOn(second), 1);
  EXPECT_EQ(Sync(second).granted(0).partition_count(), kShards);
}

TEST_F(ServicesTest, ATargetWithoutProgressReportsIsReadyAtOnce) {
  Join(2);
  EXPECT_EQ(Sync(first).revoked_tokens_size(), 3);
  Sync(first);
  EXPECT_EQ(Sync(2).granted_size(), 3);
}

TEST_F(ServicesTest, TheOwnerKeepsADeclinedMoveEvenWhileItStops) {
  const int32_t second = Arrive();
  Progress(first).set_is_stopping(true);
  Sync(first);
  *Progress(second).mutable_declined() = Sync(second).incoming();
  Sync(second);
  Progress(second).clear_declined();
  Settle();
  EXPECT_EQ(Held(first), kShards);
  Settle(seconds(1));
  EXPECT_EQ(Held(second), kShards);
  EXPECT_FALSE(Sync(first).is_handing_over());
}

TEST_F(ServicesTest, ARenewalWaitsOnlyForTheRecordsOfItsLease) {
  const Offset end = log.log_end_offset();
  Settle(3 * kLease);
  EXPECT_EQ(log.log_end_offset(), end);
  Submit(Put("uncommitted"));
  EXPECT_TRUE(Submit(nodes[first])->is_ok());
  nodes[first].clear_held_tokens();
  Sync(first);
  EXPECT_TRUE(Submit(nodes[first])->is_waiting()) << "it grants the partitions again";
  EXPECT_TRUE(Submit(nodes[first])->is_waiting()) << "it reports the same grants";
}

TEST_F(ServicesTest, ABlockedNodeKeepsWhatItCannotReleaseAndLosesItsQueue) {
  const int32_t second = Arrive();  // partitions 3 to 5 start to move
  for (const int partition : {0, 5}) {
    Progress(first).add_opening_tokens(nodes[first].held_tokens(partition));
  }
  Progress(first).add_stalled_tokens(nodes[first].held_tokens(5));
  Progress(first).set_is_blocked(true);
  Settle();
  EXPECT_EQ(Held(second), 1);
  EXPECT_EQ(last_claim.partition_index(), 0);
  EXPECT_EQ(Problems().unserved_partition_count(), 0);
  Settle(kLease + seconds(1));
  ASSERT_EQ(Problems().unserved_partition_count(), 1);
  EXPECT_EQ(Problems().unserved_partitions(0).partition_index(), 5);
  Progress(first).Clear();
  Settle();
  EXPECT_EQ(Held(second), 3);
}

TEST_F(ServicesTest, SmallTopicsAreSpreadByTheTotalsOfTheNodes) {
  const std::vector<std::string> jobs = {"a", "b", "c", "d", "e", "f"};
  std::vector<int32_t> workers = {Arrive(Pod(jobs))};
  for (const std::string& job : jobs) {
    CreateShards(1, job);
  }
  for (const int share : {3, 2}) {
    Settle();
    workers.push_back(Arrive(Pod(jobs)));
    Settle();
    for (const int32_t worker : workers) {
      EXPECT_EQ(Held(worker), share);
    }
  }
}

TEST_F(ServicesTest, LevellingWaitsForStableNodesButAHandOverDoesNot) {
  SetConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, "shards", kLevellingDelay, "10000");
  const int32_t second = Arrive();
  Settle(seconds(9));
  EXPECT_EQ(Held(second), 1);
  Settle(seconds(1));
  EXPECT_EQ(Held(second), 3);
  const int32_t replacement = Arrive();
  Progress(first).set_is_stopping(true);
  Settle();
  EXPECT_EQ(Held(replacement), 3);

  const int32_t waiting = Arrive();
  for (int change = 0; change < 20; ++change) {
    EXPECT_LE(Held(waiting), 1);
    const int32_t visitor = Arrive();
    nodes[visitor].clear_topics();
    Sync(visitor);
    nodes.erase(visitor);
    Settle(kLease);
  }
  EXPECT_EQ(Held(waiting), 2) << "the delay has an upper bound";
}

TEST_F(ServicesTest, AnEphemeralRegistrationEndsWithItsLeaseOrARestore) {
  const v1::RegisterBrokerRequest pod = Pod();
  const int32_t second = Arrive(pod);
  EXPECT_EQ(Arrive(pod), second);
  EXPECT_TRUE(
      RestoredImage(committed, RestoredBrokers::kHeldBack, 0).value()->brokers().brokers.empty());
  Pass(kLease);
  EXPECT_EQ(Do(nodes[second])->reason(), ErrorReason::BROKER_ID_NOT_REGISTERED);
  EXPECT_TRUE(committed->brokers().brokers.empty());
  EXPECT_EQ(committed->topics().LoadOf(BrokerId(first)).replicas, 0);
  EXPECT_NE(Arrive(), second);
}

TEST_F(ServicesTest, AnEphemeralNodeCanBeHeldBack) {
  SetConfig(v1::CONFIG_RESOURCE_TYPE_BROKER, "", kUnfenceEnable, "false");
  const int32_t second = Arrive();
  Settle();
  EXPECT_EQ(Held(second), 0);
  SetConfig(v1::CONFIG_RESOURCE_TYPE_BROKER, "", kUnfenceEnable, "true");
  Settle();
  EXPECT_EQ(Held(second), 3);
}

TEST_F(ServicesTest, RefusesBadAndExcessRegistrations) {
  std::vector<v1::RegisterBrokerRequest> bad = {Pod({}), Pod({"a b"}), Registration(first),
                                                Pod(),   Pod(),        Pod()};
  bad[3].set_broker_id(3);
  bad[4].mutable_ephemeral_lease()->set_seconds(31);
  bad[5].set_name("two\nlines");
  const Offset end = log.log_end_offset();
  for (const auto& request : bad) {
    EXPECT_TRUE(absl::IsInvalidArgument(Do(request)->status())) << request.ShortDebugString();
  }
  EXPECT_EQ(Beat(first, nodes[first].broker_epoch(), end)->reason(), ErrorReason::INVALID_REQUEST);
  EXPECT_EQ(log.log_end_offset(), end);
  for (const auto& [principal, allowed] : {std::pair("User:a", 3), std::pair("User:b", 1)}) {
    caller = std::make_shared<const Caller>(Caller{.principal = principal});
    for (int i = 0; i < allowed; ++i) {
      Arrive();
    }
    EXPECT_EQ(Do(Pod())->reason(), ErrorReason::LIMIT_EXCEEDED);
  }
}

TEST_F(ServicesTest, ReplicasGoOnlyToTheBrokersThatServeTheirTopic) {
  Join(1);
  RegisterUnfenced(2);
  for (const auto& [id, name] : {std::pair(3, "store"), std::pair(4, "shards")}) {
    RegisterUnfenced(id);
    v1::RegisterBrokerRequest again = Registration(id);
    again.add_topics(name);
    Do(again);
  }
  v1::CreateTopicsRequest request;
  request.add_topics()->set_name("store");
  Do(request);
  EXPECT_THAT(committed->topics().Find("store")->partitions.Find(0).value().replicas,
              testing::UnorderedElementsAre(BrokerId(2), BrokerId(3)));
  for (const int32_t id : {first, 1, 2, 3, 4}) {
    EXPECT_EQ(ServesOnlyExclusiveTopics(*committed, BrokerId(id)), id != 2 && id != 3);
  }
}

TEST_F(ServicesTest, PartitionsAboveTheLimitOnClaimsAreReportedAtOnce) {
  const std::vector<std::string> topics = {"a", "b", "c", "d", "e", "f"};
  const int32_t node = Arrive(Pod(topics));
  for (const std::string& topic : topics) {
    CreateShards(topic == "f" ? 2 : kMaxClaimsPerLease / 5, topic);
  }
  Pass(seconds(1));
  EXPECT_EQ(Sync(node).granted_size(), kMaxClaimsPerLease);
  EXPECT_EQ(Problems().unserved_partition_count(), 2);
}

}  // namespace
}  // namespace kvorum::controller
