// Metadata rules P3, P4, P7 and P8 in a Kafka cluster.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "server/commands/features/level_raise.h"
#include "server/metadata/configs/config_keys.h"
#include "tests/unit/kafka/partition_world.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

// The parameter says whether the feature for eligible leader replicas is on.
class ElectionRulesTest : public ::testing::TestWithParam<bool> {
 protected:
  // Broker 1 leads last, and returns with an empty disk after a crash of both brokers.
  void LoseTheLeadersDisk() {
    world_.Fence(2);
    world_.Fence(1);
    world_.ReplaceDisk(1);
    world_.Start(1, /*was_clean=*/false);
  }

  PartitionWorld world_{GetParam(), {1, 2}};
};

INSTANTIATE_TEST_SUITE_P(Elr, ElectionRulesTest, ::testing::Bool());

TEST_P(ElectionRulesTest, AFollowerLeadsFirstOnlyWithTheFeature) {
  world_.Fence(2);
  world_.Fence(1);
  EXPECT_EQ(Ids(world_.Get().isr), GetParam() ? std::vector<int32_t>() : std::vector{1});
  world_.Start(2, /*was_clean=*/true);
  EXPECT_EQ(world_.leader(), GetParam() ? 2 : -1);
  world_.Start(1, /*was_clean=*/false);
  EXPECT_EQ(world_.leader(), GetParam() ? 2 : 1);
}

TEST_P(ElectionRulesTest, AnEmptyReplicaWaitsForTheOperatorWhoseElectionPrefersTheOther) {
  LoseTheLeadersDisk();
  world_.Start(2, /*was_clean=*/false);
  world_.Start(1, /*was_clean=*/true);
  EXPECT_EQ(world_.leader(), -1);
  ASSERT_THAT(world_.ElectUncleanly(), ItemIsOk());
  EXPECT_EQ(world_.leader(), 2);
  EXPECT_THAT(world_.ReportIsr("t", 0, {1, 2}).status(), ItemIsOk());
}

TEST_P(ElectionRulesTest, TheOriginalDiskLeadsAgain) {
  const Uuid original = world_.disks[1];
  LoseTheLeadersDisk();
  world_.Start(2, /*was_clean=*/false);
  world_.disks[1] = original;
  world_.Start(1, /*was_clean=*/false);
  EXPECT_EQ(world_.leader(), 1);
}

TEST_P(ElectionRulesTest, AnEmptyReplicaLeadsIfAllAreEmpty) {
  LoseTheLeadersDisk();
  world_.ReplaceDisk(2);
  world_.Start(2, /*was_clean=*/false);
  EXPECT_EQ(world_.leader(), 1);
}

TEST_P(ElectionRulesTest, TheOperatorCanElectAnEmptyReplicaIfTheOthersAreDown) {
  LoseTheLeadersDisk();
  ASSERT_THAT(world_.ElectUncleanly(), ItemIsOk());
  EXPECT_EQ(world_.leader(), 1);
}

TEST_P(ElectionRulesTest, UnregisteringDoesNotHideANewDisk) {
  world_.Fence(2);
  v1::UnregisterBrokerRequest request;
  request.set_broker_id(1);
  ASSERT_TRUE(world_.Run(request).ok());
  world_.Start(2, /*was_clean=*/false);
  world_.ReplaceDisk(1);
  world_.Start(1, /*was_clean=*/false);
  EXPECT_EQ(world_.leader(), -1);
}

TEST_P(ElectionRulesTest, AProcessChangesNothingBeforeItsRegistration) {
  const Partition before = world_.Get();
  world_.ReplaceDisk(2);
  EXPECT_THAT(world_.ReportDisk(2), ItemHasReason(ErrorReason::STALE_BROKER_EPOCH));
  EXPECT_EQ(world_.Get(), before);
  world_.Start(2, /*was_clean=*/false);
  EXPECT_THAT(world_.ReportIsr("t", 0, {1, 2}).status(), ItemIsOk());
}

TEST_P(ElectionRulesTest, ACancellationKeepsTheLastLeader) {
  ASSERT_THAT(world_.SetConfig(kMinInsyncReplicas, "1"), ItemIsOk());
  ASSERT_THAT(world_.Move({3, 4}), ItemIsOk());
  world_.ReportIsr("t", 0, {1, 3});
  world_.Fence(1);
  world_.Register(3, /*was_clean=*/false);
  EXPECT_THAT(world_.Move({}), ItemHasReason(ErrorReason::INVALID_REPLICA_ASSIGNMENT));
  world_.Unfence(3);
  EXPECT_EQ(world_.leader(), 3);
}

TEST(ElectionRulesLevelTest, AMoveToFewerReplicasWaitsForAllOfThem) {
  PartitionWorld world(/*has_elr=*/true, {1, 2, 3});
  world.Fence(2);
  world.Move({1, 2, 4});
  world.ReportIsr("t", 0, {1, 3, 4});
  EXPECT_THAT(Ids(world.Get().replicas), ElementsAre(1, 2, 4));
  world.Move({1, 2});
  EXPECT_TRUE(world.Get().is_reassigning());
}

TEST(ElectionRulesLevelTest, TheRaiseFromLevelSixConvertsAnOfflinePartition) {
  PartitionWorld world(/*has_elr=*/true, {1, 2});
  world.Fence(1);
  world.Fence(2);
  // Level 6 tracked eligible replicas although Kafka's feature was off.
  std::vector<v1::MetadataRecord> old_state = BootstrapRecords(6);
  old_state.emplace_back().mutable_feature_level()->set_name(kKafkaElrFeature);
  world.Apply(old_state);
  EXPECT_THAT(Ids(world.Get().elr), ElementsAre(1, 2));
  EXPECT_THAT(MessageOf(CheckRaiseKeepsMeaning(world.image())),
              ::testing::HasSubstr("eligible.leader.replicas.version is 0"));
  world.Apply(PartitionUpdatesForRaise(world.image()));
  EXPECT_THAT(Ids(world.Get().isr), ElementsAre(2));
  EXPECT_THAT(Ids(world.Get().elr), IsEmpty());
}

TEST(ElectionRulesLevelTest, TurningElrOnLeavesOneMinimumForAllBrokers) {
  PartitionWorld world(/*has_elr=*/false, {1});
  ASSERT_THAT(world.SetConfig(kMinInsyncReplicas, ""), ItemIsOk());
  ASSERT_THAT(world.SetConfig(kMinInsyncReplicas, "3", "1"), ItemIsOk());
  ASSERT_THAT(world.SetFeature(kKafkaElrFeature, 1), ItemIsOk());
  const ConfigsImage& configs = world.image().configs();
  EXPECT_THAT(configs.Find({v1::CONFIG_RESOURCE_TYPE_BROKER, "", kMinInsyncReplicas}),
              ::testing::Pointee(std::string("1")));
  EXPECT_EQ(configs.Find({v1::CONFIG_RESOURCE_TYPE_BROKER, "1", kMinInsyncReplicas}), nullptr);
}

}  // namespace
}  // namespace kvorum
