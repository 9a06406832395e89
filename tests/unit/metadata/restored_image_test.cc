#include "server/metadata/restored_image.h"

#include <memory>
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/commands/brokers/broker_fencing.h"
#include "server/metadata/configs/config_keys.h"
#include "tests/unit/commands/random_commands.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class RestoredImageTest : public ::testing::Test {
 protected:
  RestoredImageTest() {
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
    world_.AddBrokers({1, 2, 3});
    world_.AddTopic("t", {{1, 2, 3}, {2, 3, 1}});
  }

  // Continues from the restored form of the current image.
  void Restore(RestoredBrokers brokers = RestoredBrokers::kHeldBack) {
    before_ = world_.shared_image();
    const auto restored = RestoredImage(before_, brokers);
    ASSERT_TRUE(restored.ok()) << restored.status();
    world_.GoOnFrom(*restored);
  }

  World world_;
  std::shared_ptr<const MetadataImage> before_;
};

TEST_F(RestoredImageTest, NobodyLeadsUntilWhoLedByTheBackupIsBack) {
  const Partition before = world_.partition("t", 0);
  ASSERT_EQ(before.leader, BrokerId{1});
  ASSERT_NO_FATAL_FAILURE(Restore(RestoredBrokers::kMayServe));
  const Partition restored = world_.partition("t", 0);
  EXPECT_EQ(restored.leader, kNoLeader);
  EXPECT_THAT(Ids(restored.isr), IsEmpty());
  EXPECT_THAT(Ids(restored.elr), IsEmpty());
  EXPECT_THAT(Ids(restored.replicas), ElementsAre(1, 2, 3));
  EXPECT_EQ(restored.leader_epoch, before.leader_epoch + kEpochsSkipped);
  EXPECT_EQ(restored.partition_epoch, before.partition_epoch + kEpochsSkipped);

  world_.Restart(2, /*is_clean=*/false);
  world_.Unfence(2);
  EXPECT_EQ(world_.partition("t", 0).leader, kNoLeader) << "it may lack what broker 1 has";
  EXPECT_EQ(world_.partition("t", 1).leader, BrokerId{2});
  world_.Restart(1, /*is_clean=*/false);
  world_.Unfence(1);
  const Partition led = world_.partition("t", 0);
  EXPECT_EQ(led.leader, BrokerId{1});
  EXPECT_THAT(Ids(led.isr), ElementsAre(1));
  EXPECT_EQ(led.leader_recovery_state, v1::LEADER_RECOVERY_STATE_RECOVERING);
}

TEST_F(RestoredImageTest, BrokersAreFencedAndMustRegisterAnew) {
  const BrokerEpoch epoch = world_.broker(1).epoch;
  v1::PutEntryRequest request;
  request.set_key("lock");
  request.mutable_owner()->set_broker_id(1);
  request.mutable_owner()->set_broker_epoch(epoch.value());
  ASSERT_TRUE(world_.Run(request).ok());
  request.clear_owner();
  request.set_key("kept");
  ASSERT_TRUE(world_.Run(request).ok());

  ASSERT_NO_FATAL_FAILURE(Restore());
  EXPECT_TRUE(world_.broker(1).is_fenced);
  EXPECT_THAT(CheckBrokerEpoch(world_.image().brokers(), BrokerId{1}, epoch),
              HasReason(ErrorReason::STALE_BROKER_EPOCH));
  EXPECT_EQ(world_.image().entries().Find("lock"), nullptr) << "its session is over";
  EXPECT_NE(world_.image().entries().Find("kept"), nullptr);
}

TEST_F(RestoredImageTest, NothingIsGivenOutTwice) {
  const auto allocate = [this] {
    v1::AllocateProducerIdsRequest request;
    request.set_broker_id(1);
    request.set_broker_epoch(world_.broker(1).epoch.value());
    return world_.Run(request)->first_producer_id();
  };
  ASSERT_NO_FATAL_FAILURE(Restore());
  world_.Restart(1, /*is_clean=*/false);
  EXPECT_EQ(allocate(), kProducerIdsSkipped) << "the first ones may have been given out meanwhile";
  const int64_t next = allocate();
  ASSERT_NO_FATAL_FAILURE(Restore());
  world_.Restart(1, /*is_clean=*/false);
  EXPECT_GT(allocate(), next + kProducerIdsSkipped);
  EXPECT_GT(world_.next_offset(), before_->provenance().end_offset + kOffsetsSkipped);
}

TEST_F(RestoredImageTest, BrokersAreHeldBackByAConfig) {
  const auto set = [this](const std::string& broker, const std::string& value) {
    v1::AlterConfigsRequest request;
    v1::AlterConfigsRequest::Item& item = *request.add_resources();
    item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    item.mutable_resource()->set_name(broker);
    item.add_operations()->set_name(kUnfenceEnable);
    item.mutable_operations(0)->set_operation(v1::CONFIG_OPERATION_SET);
    item.mutable_operations(0)->set_value(value);
    ASSERT_THAT(world_.Run(request)->results(0).status(), ItemIsOk());
  };
  const auto may = [this](int32_t id) { return MayUnfence(world_.image(), BrokerId{id}); };
  EXPECT_TRUE(may(1));
  set("1", "true");
  set("3", "false");
  ASSERT_NO_FATAL_FAILURE(Restore());
  EXPECT_FALSE(may(1)) << "what was said before the restore lets nobody serve";
  EXPECT_FALSE(may(2));
  set("2", "true");
  EXPECT_TRUE(may(2)) << "one by one";
  EXPECT_FALSE(may(1));

  ASSERT_NO_FATAL_FAILURE(Restore(RestoredBrokers::kMayServe));
  EXPECT_TRUE(may(1)) << "though the backup was made while all were held back";
  EXPECT_FALSE(may(3)) << "somebody wanted that of this one";
}

TEST(RestoredImagesTest, OfTheFirstLevelHoldsBrokersBack) {
  World world;
  world.AddBrokers({1});
  ASSERT_EQ(world.image().features().metadata_level(), kFirstLevel);
  const auto restored = RestoredImage(world.shared_image(), RestoredBrokers::kHeldBack);
  ASSERT_TRUE(restored.ok()) << restored.status();
  EXPECT_TRUE(AreBrokersHeldBack((*restored)->configs()));
}

// Each controller builds the restored image independently, so the result must be deterministic.
TEST(RestoredImagesTest, AreSoundAndTheSameEachTimeWhateverTheBackup) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    RandomCommands commands(seed);
    for (int i = 0; i < 300; ++i) {
      commands.Step();
    }
    const auto backup = commands.world().shared_image();
    const auto restored = RestoredImage(backup, RestoredBrokers::kHeldBack);
    ASSERT_TRUE(restored.ok()) << restored.status();
    EXPECT_EQ((*restored)->StateHash(),
              (*RestoredImage(backup, RestoredBrokers::kHeldBack))->StateHash());
    EXPECT_EQ((*restored)->topics().partition_count, backup->topics().partition_count);
    for (const auto& [id, topic] : (*restored)->topics().by_id) {
      EXPECT_EQ(topic.count(PartitionTrait::kLeaderless), topic.partition_count());
    }
    for (const auto& [id, broker] : (*restored)->brokers().brokers) {
      EXPECT_TRUE(broker->is_fenced);
    }
    // Further commands work on the restored image.
    commands.world().GoOnFrom(*restored);
    for (int i = 0; i < 100; ++i) {
      commands.Step();
    }
  }
}

TEST(RestoredImagesTest, TellWhenThereAreNoMoreEpochs) {
  World world;
  world.Apply(BootstrapRecords(kMaxMetadataLevel));
  std::shared_ptr<const MetadataImage> image = world.shared_image();
  absl::Status status;
  int count = 0;
  while (status.ok() && count < 10'000) {
    auto next = RestoredImage(image, RestoredBrokers::kHeldBack);
    status = next.status();
    if (next.ok()) {
      image = *std::move(next);
      ++count;
    }
  }
  EXPECT_THAT(status, HasReason(ErrorReason::LIMIT_EXCEEDED));
  EXPECT_GT(count, 2'000);
}

}  // namespace
}  // namespace kvorum
