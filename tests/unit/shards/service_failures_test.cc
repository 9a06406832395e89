#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/metadata/configs/config_keys.h"
#include "server/shards/parking_records.h"
#include "tests/unit/shards/services_fixture.h"

namespace kvorum::controller {
namespace {

// Metadata rules X9 to X13. tests/sim/failures measures their effect on a whole service.
class ServiceFailuresTest : public ServicesTest {
 protected:
  ServiceFailuresTest() { config.limits.max_ephemeral_nodes = 100; }

  v1::RegisterBrokerRequest Named(const std::string& name) {
    v1::RegisterBrokerRequest pod = Pod();
    pod.set_name(name);
    return pod;
  }
  v1::DataPlaneStatus::Service Service() { return Problems().services(0); }
  v1::PartitionOwner Owner(int32_t index) {
    return DescribeOwner(*committed, *controller().shard_reports(),
                         *committed->topics().Find("shards"), index);
  }
  int32_t EditParked(v1::ConfigOperation operation, const std::string& value) {
    return SetConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, "shards", kParkedPartitions, value, operation);
  }
  int32_t Move(int32_t index, const std::vector<int32_t>& to) {
    v1::AlterPartitionReassignmentsRequest request;
    request.add_partitions()->mutable_topic()->set_name("shards");
    request.mutable_partitions(0)->set_partition_index(index);
    request.mutable_partitions(0)->mutable_replicas()->Assign(to.begin(), to.end());
    const CommandReply reply = Do(request)->reply.value().value();
    return std::get<v1::AlterPartitionReassignmentsResponse>(reply).results(0).status().code();
  }
  // Ends each node that is given partition 0, and starts another, until that partition is parked.
  void PoisonUntilParked() {
    for (int second = 0; second < 300 && !Service().has_parked_by_controller(); ++second) {
      Pass(std::chrono::seconds(1));
      for (const auto& [id, node] : std::map(nodes)) {
        *Progress(id).mutable_ready() = Sync(id).incoming();
        if (Owner(0).broker_id() == id && Owner(0).token() > 0) {
          nodes.erase(id);
          Arrive();
        }
      }
    }
  }
};

TEST_F(ServiceFailuresTest, ASecondRegistrationIsACrashUntilTheFirstRenews) {
  const int32_t old = Arrive(Named("twin"));
  Settle();
  SetConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, "shards", kLevellingDelay, "600000");
  const int32_t twin = Arrive(Named("twin"));
  const v1::ClaimPartitionsResponse response = Sync(twin);
  EXPECT_EQ(response.incoming(0).partition_indexes_size(), 3);
  EXPECT_EQ(response.granted_size(), 0) << "the claims wait for the lease";
  EXPECT_FALSE(committed->claims().FindLease(BrokerEpoch(nodes[old].broker_epoch()))->stopping());
  Sync(old);
  Settle();
  EXPECT_EQ(Held(twin), 1);
  EXPECT_EQ(Held(old) + Held(first), kShards - 1);
  EXPECT_GE(Held(old), 2);
}

TEST_F(ServiceFailuresTest, ASecondCrashMeansProbationUnlessItIsWithdrawn) {
  std::vector<v1::ClaimPartitionsRequest> dead;
  for (int crash = 0; crash < 2; ++crash) {
    dead.push_back(nodes.extract(Arrive(Named("bad"))).mapped());
    Settle(kLease);
  }
  const int32_t third = Arrive(Named("bad"));
  Settle(kLease);
  EXPECT_EQ(Held(third), 0);
  EXPECT_THAT(Service().probation_nodes(), testing::ElementsAre("bad"));
  EXPECT_EQ(Service().crash_count(), 2);
  EXPECT_EQ(Do(dead.back())->reason(), ErrorReason::BROKER_ID_NOT_REGISTERED);
  Settle();
  EXPECT_EQ(Held(third), 3);
}

TEST_F(ServiceFailuresTest, ASilentNodeGetsPartitionsLast) {
  const int32_t silent = Arrive();
  Settle();
  nodes.erase(silent);
  const int32_t third = Arrive();
  Settle(std::chrono::seconds(3));
  Progress(first).set_is_stopping(true);
  Settle();
  EXPECT_EQ(Held(first), 0);
  EXPECT_EQ(Held(third), kShards - LeadersOn(silent));
}

TEST_F(ServiceFailuresTest, ANodeIsProvenByAnOpenPartitionAndFailsWithADecline) {
  SetConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, "shards", kLevellingDelay, "600000");
  const int32_t second = Arrive();
  v1::ClaimPartitionsResponse response = Sync(second);
  EXPECT_EQ(response.incoming(0).partition_indexes_size(), 1);
  EXPECT_FALSE(response.is_proven() || response.is_failing());
  *Progress(second).mutable_declined() = response.incoming();
  Sync(second);
  Progress(second).clear_declined();
  SetConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, "shards", kLevellingDelay, "0");
  Pass(std::chrono::seconds(1));
  response = Sync(second);
  EXPECT_EQ(response.incoming(0).partition_indexes_size(), 1) << "it gets no more than one";
  EXPECT_TRUE(response.is_failing() && !response.is_proven());
  Settle();
  response = Sync(second);
  EXPECT_TRUE(response.is_proven() && !response.is_failing());
}

TEST_F(ServiceFailuresTest, ANewLeaderGivesAnIdleNodeAPartitionOnlyAfterItHasRenewed) {
  SetConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, "shards", kLevellingDelay, "600000");
  const int32_t second = Arrive();
  *Progress(second).mutable_declined() = Sync(second).incoming();
  Sync(second);
  Progress(second).clear_declined();
  controller().Deactivate();
  Activate();
  Pass(std::chrono::seconds(1));
  EXPECT_EQ(committed->topics().LoadOf(BrokerId(second)).replicas, 0);
  Settle();
  EXPECT_EQ(Held(second), 1);
}

TEST_F(ServiceFailuresTest, ANodeIsProvenIfThereIsNothingToTry) {
  const int32_t owner = Arrive(Pod({"job"}));
  EXPECT_TRUE(Sync(owner).is_proven()) << "the topic is missing";
  CreateShards(1, "job");
  Settle();
  const int32_t spare = Arrive(Pod({"job"}));
  EXPECT_TRUE(Sync(spare).is_proven());
  Settle();
  EXPECT_EQ(Held(owner), 1);
}

TEST_F(ServiceFailuresTest, APoisonousPartitionIsParkedUntilAnOperatorReleasesIt) {
  Arrive();
  PoisonUntilParked();
  ASSERT_THAT(Service().parked_by_controller().indexes(), testing::ElementsAre(0));
  Settle(std::chrono::seconds(60));
  EXPECT_EQ(Owner(0).state(), v1::PartitionOwner::STATE_PARKED);
  EXPECT_EQ(Service().unserved_count(), 1);
  EXPECT_EQ(EditParked(v1::CONFIG_OPERATION_SUBTRACT, "0"), 0);
  Settle();
  EXPECT_EQ(Owner(0).state(), v1::PartitionOwner::STATE_OPEN);
}

TEST_F(ServiceFailuresTest, TheControllersParkingSurvivesAFailoverAndEndsUnlessAnOperatorKeepsIt) {
  Arrive();
  PoisonUntilParked();
  controller().Deactivate();
  Activate();
  Settle(std::chrono::seconds(110));
  EXPECT_THAT(Service().parked_by_controller().indexes(), testing::ElementsAre(0));
  Settle(std::chrono::seconds(10));
  EXPECT_EQ(Owner(0).state(), v1::PartitionOwner::STATE_OPEN);
  PoisonUntilParked();
  EXPECT_EQ(EditParked(v1::CONFIG_OPERATION_APPEND, "0"), 0);
  Settle(std::chrono::seconds(250));
  EXPECT_THAT(Service().parked_by_operator().indexes(), testing::ElementsAre(0));
}

TEST_F(ServiceFailuresTest, ANewLeaderContinuesTheCrashCountOfASuspect) {
  const auto stored = [this] {
    return shards::StoredSuspects(*committed, *committed->topics().Find("shards"));
  };
  const auto crash_owner = [this] {
    for (int second = 0; second < 100; ++second) {
      Pass(std::chrono::seconds(1));
      for (const auto& [id, node] : std::map(nodes)) {
        *Progress(id).mutable_ready() = Sync(id).incoming();
        if (Owner(0).broker_id() == id && Owner(0).token() > 0) {
          nodes.erase(id);
          Arrive();
          return;
        }
      }
    }
  };
  Arrive();
  int crashes = 0;
  for (; crashes < 10 && stored()[0] < 4; ++crashes) {
    crash_owner();
  }
  ASSERT_EQ(stored()[0], 4);
  controller().Deactivate();
  Activate();
  for (crashes = 0; crashes < 10 && stored()[0] < 6; ++crashes) {
    crash_owner();
  }
  EXPECT_LE(crashes, 3) << "a leader that starts from 0 needs six";
  Settle(std::chrono::seconds(400));
  EXPECT_THAT(stored(), testing::IsEmpty());
}

TEST_F(ServiceFailuresTest, ANodeThatStopsBecauseItHasFailedCrashesOnce) {
  const int32_t second = Arrive();
  Settle();
  Progress(second).set_is_stopping(true);
  Progress(second).set_has_failed(true);
  Settle();
  EXPECT_EQ(Held(first), kShards);
  EXPECT_EQ(Service().crash_count(), 1);
  nodes.erase(second);
  Settle(2 * kLease);
  EXPECT_EQ(Service().crash_count(), 1);
}

TEST_F(ServiceFailuresTest, AnOperatorsParkingSurvivesAFailover) {
  for (const char* bad : {"x", "-1", "01", "1,,2", "10000"}) {
    EXPECT_NE(EditParked(v1::CONFIG_OPERATION_APPEND, bad), 0) << bad;
  }
  EXPECT_EQ(EditParked(v1::CONFIG_OPERATION_APPEND, "1,4"), 0);
  controller().Deactivate();
  Activate();
  Settle(2 * kLease);
  EXPECT_EQ(Held(first), kShards - 2);
  EXPECT_THAT(Service().parked_by_operator().indexes(), testing::ElementsAre(1, 4));
  EXPECT_EQ(Service().unserved_count(), 0);
  EXPECT_NE(Move(1, {first}), 0);
  EditParked(v1::CONFIG_OPERATION_SUBTRACT, "4");
  Settle();
  EXPECT_EQ(Held(first), kShards - 1);
}

TEST_F(ServiceFailuresTest, LevellingDoesNotUndoAnOperatorsMove) {
  const int32_t second = Arrive();
  const int32_t other = Arrive(Pod({"other"}));
  Settle();
  ASSERT_EQ(Owner(0).broker_id(), first);
  const Offset end = log.log_end_offset();
  for (const std::vector<int32_t>& bad : {std::vector{other}, {first, second}, {}, {17}}) {
    EXPECT_NE(Move(0, bad), 0);
  }
  EXPECT_EQ(log.log_end_offset(), end);
  EXPECT_EQ(Move(0, {second}), 0);
  Settle();
  EXPECT_EQ(Owner(0).broker_id(), second);
  EXPECT_EQ(Held(first), 3);
}

TEST_F(ServiceFailuresTest, NewAttemptsDoNotResetTheUnservedTime) {
  for (int attempt = 0; attempt < 4; ++attempt) {
    nodes[first].add_declined_tokens(last_claim.token());
    nodes[first].mutable_held_tokens()->RemoveLast();
    while (Sync(first).granted().empty()) {
      Pass(std::chrono::seconds(1));
    }
  }
  ASSERT_EQ(Problems().unserved_partition_count(), 1);
  EXPECT_EQ(Problems().unserved_partitions(0).duration_ms(), (1 + 2 + 4 + 8) * 1'000);
}

TEST_F(ServiceFailuresTest, ATopicWithoutNodesWaitsForThoseThatStartTogether) {
  CreateShards(kShards, "fresh");
  SetConfig(v1::CONFIG_RESOURCE_TYPE_TOPIC, "fresh", kLevellingDelay, "600000");
  std::vector<int32_t> pods;
  for (int i = 0; i < 3; ++i) {
    pods.push_back(Arrive(Pod({"fresh"})));
    Settle(std::chrono::seconds(2));
  }
  EXPECT_EQ(Held(pods[0]), 0);
  Settle(std::chrono::seconds(1));
  for (const int32_t pod : pods) {
    EXPECT_EQ(Held(pod), 2);
  }
}

}  // namespace
}  // namespace kvorum::controller
