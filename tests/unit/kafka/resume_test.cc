// Restoring and resuming a Kafka cluster, metadata rules C11 and C12.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>

#include "server/metadata/restored_image.h"
#include "tests/unit/commands/metadata_world.h"
#include "tests/unit/controller/controller_fixture.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum::controller {
namespace {

using ::testing::HasSubstr;

// Returns a Kafka cluster of generation 0 with broker 1 and topic "t".
World KafkaClusterToBackUp() {
  World world;
  world.Apply(BootstrapRecords(kMaxMetadataLevel));
  world.voters() = {KafkaController(9001)};
  EXPECT_TRUE(world.Run(EnableKafka()).ok());
  EXPECT_TRUE(world.Run(AsKafkaBroker(world.Registration(1))).ok());
  world.Unfence(1);
  world.AddTopic("t", {{1}});
  return world;
}

TEST(KafkaRestoreTest, ALaterRestoreOfOneBackupIsAheadOfAnEarlierOne) {
  World first = KafkaClusterToBackUp();
  World second = first;
  first.GoOnFrom(*RestoredImage(first.shared_image(), RestoredBrokers::kHeldBack, 1'000));
  second.GoOnFrom(*RestoredImage(second.shared_image(), RestoredBrokers::kHeldBack, 1'060));
  EXPECT_EQ(second.partition("t", 0).leader_epoch, first.partition("t", 0).leader_epoch + 60);
  EXPECT_EQ(second.image().provenance().last_epoch.value(),
            first.image().provenance().last_epoch.value() + 60);
  EXPECT_GT(second.next_offset(), first.next_offset() + 60'000'000);
  EXPECT_GT(second.image().producer_ids().next_producer_id(),
            first.image().producer_ids().next_producer_id() + 60'000'000);
}

TEST(KafkaRestoreTest, ATopicThatIsCreatedAgainIsAheadOfTheLostOne) {
  World world = KafkaClusterToBackUp();
  EXPECT_EQ(world.partition("t", 0).leader_epoch, 0);
  world.GoOnFrom(*RestoredImage(world.shared_image(), RestoredBrokers::kMayServe));
  MetadataDelta delta(world.image());
  for (const v1::MetadataRecord& record : UnfenceBroker(world.image(), BrokerId(1))) {
    delta.Replay(record, world.next_offset());
  }
  world.GoOnFrom(delta.Apply(world.image().provenance()));
  world.AddTopic("lost", {{1}});
  EXPECT_GT(world.partition("lost", 0).leader_epoch, kEpochsSkipped);
}

class KafkaResumeTest : public ControllerFixture {
 protected:
  void SetUp() override {
    config.max_idle_interval = Duration(0);
    log.voters = {KafkaController(9001)};
    committed = *RestoredImage(KafkaClusterToBackUp().shared_image(), RestoredBrokers::kHeldBack);
    log.TruncateTo(committed->provenance().end_offset);
    Activate();
  }

  absl::Status Resume(bool brokers_stopped = true) {
    v1::ResumeKafkaRequest request;
    request.set_brokers_stopped(brokers_stopped);
    const CommandHeard heard = Submit(request);
    CommitAll();
    return heard->status();
  }
  bool IsHeld() { return committed->kafka().IsHeld(controller().generation()); }
};

TEST_F(KafkaResumeTest, ResumingWaitsUntilNoBrokerHasBeenSeenForThreeSeconds) {
  EXPECT_THAT(Resume(), HasReason(ErrorReason::LEADER_NOT_AVAILABLE));
  Advance(std::chrono::seconds(3));
  controller().ExtendFirstSession(now, BrokerId(1));
  Advance(std::chrono::seconds(2));
  controller().ExtendFirstSession(now, BrokerId(7));  // registered after the backup
  EXPECT_THAT(MessageOf(Resume()), HasSubstr("running: 1, 7."));
  Advance(std::chrono::seconds(2));
  EXPECT_THAT(MessageOf(Resume()), HasSubstr("running: 7."));
  EXPECT_TRUE(IsHeld());
  Advance(std::chrono::seconds(1));
  EXPECT_TRUE(Resume().ok());
  EXPECT_FALSE(IsHeld());
  EXPECT_FALSE(AreBrokersHeldBack(committed->configs()));
  EXPECT_EQ(committed->kafka().cluster->offset(), log.log_end_offset().value() - 1);

  const Offset end = log.log_end_offset();
  controller().ExtendFirstSession(now, BrokerId(1));
  EXPECT_TRUE(Resume().ok());
  EXPECT_EQ(log.log_end_offset(), end);
}

TEST_F(KafkaResumeTest, ResumingNeedsTheConfirmationAndKafkaListeners) {
  Advance(std::chrono::seconds(3));
  EXPECT_THAT(MessageOf(Resume(false)), HasSubstr("--brokers-stopped"));
  log.voters.push_back({NodeId(9002), LevelRange()});
  EXPECT_THAT(MessageOf(Resume()), HasSubstr("controller 9002 has no Kafka listener"));
  EXPECT_TRUE(IsHeld());
}

}  // namespace
}  // namespace kvorum::controller
