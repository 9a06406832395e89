// Tests the first leader election of a partition after a restore from a backup.
#include "server/controller/log_ends.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>

#include "server/metadata/configs/config_keys.h"
#include "server/metadata/restored_image.h"
#include "tests/support/requests.h"
#include "tests/unit/commands/metadata_world.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

// Three brokers each hold a replica of one partition. Broker 1 is its leader in the backup.
class AfterARestoreTest : public ControllerFixture {
 protected:
  AfterARestoreTest() {
    config.max_idle_interval = Duration(0);
    World world;
    world.Apply(BootstrapRecords(kMaxMetadataLevel));
    world.AddBrokers({1, 2, 3});
    world.AddTopic("t", {{1, 2, 3}});
    topic_id_ = world.topic("t").id;
    committed = *RestoredImage(world.shared_image(), RestoredBrokers::kHeldBack);
    log.TruncateTo(committed->provenance().end_offset);
    Activate();
    for (const int32_t id : {1, 2, 3}) {
      epochs_[id] = Register(id, static_cast<char>('a' + id));
    }
  }

  v1::HeartbeatResponse Tell(int32_t id, int32_t leader_epoch, int64_t end) {
    v1::HeartbeatRequest request = Heartbeat(id, epochs_[id], log.log_end_offset());
    v1::PartitionLogEnd& told = *request.add_log_ends();
    told.set_topic_id(topic_id_.ToBytes());
    told.set_leader_epoch(leader_epoch);
    told.set_log_end_offset(end);
    request.set_log_ends_are_told(true);
    const ReportHeard heard = Report(request);
    CommitAll();
    EXPECT_TRUE(heard->is_ok()) << heard->status();
    return heard->is_ok() ? ResponseOf(heard) : v1::HeartbeatResponse();
  }
  Partition Now() const { return *committed->topics().Find(topic_id_)->partitions.Find(0); }
  // Resumes the cluster as an operator would, and then sends a heartbeat from each broker.
  void Resume() {
    v1::AlterConfigsRequest request = SetTopicConfig("", kUnfenceEnable, "");
    request.mutable_resources(0)->mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    request.mutable_resources(0)->mutable_operations(0)->set_operation(v1::CONFIG_OPERATION_DELETE);
    Submit(request);
    CommitAll();
    for (const auto& [id, epoch] : epochs_) {
      Beat(id, epoch, log.log_end_offset());
      CommitAll();
    }
  }

  Uuid topic_id_;
  std::map<int32_t, int64_t> epochs_;
};

TEST_F(AfterARestoreTest, WhoHasMostOfAPartitionLeadsIt) {
  EXPECT_TRUE(ResponseOf(Beat(1, epochs_[1], log.log_end_offset())).wants_log_ends());
  EXPECT_FALSE(Tell(2, 5, 900).wants_log_ends());
  EXPECT_EQ(Now().last_known_leader, BrokerId(1)) << "it has not told yet, and may have more";
  Tell(1, 5, 700);
  EXPECT_EQ(Now().last_known_leader, BrokerId(2));
  Tell(3, 6, 100);
  EXPECT_EQ(Now().last_known_leader, BrokerId(3)) << "a later epoch says more than a longer log";
  EXPECT_EQ(Now().leader, kNoLeader);
  EXPECT_TRUE(IsFenced(3));
  Resume();
  EXPECT_EQ(Now().leader, BrokerId(3));
}

// The leader recorded in the backup is permanently gone.
TEST_F(AfterARestoreTest, NobodyWaitsForABrokerThatIsUnregistered) {
  Tell(2, 5, 700);
  Tell(3, 5, 900);
  ASSERT_EQ(Now().last_known_leader, BrokerId(1));
  Submit(Unregistration(1));
  CommitAll();
  EXPECT_EQ(Now().last_known_leader, BrokerId(3));
  epochs_.erase(1);
  Resume();
  EXPECT_EQ(Now().leader, BrokerId(3));
}

TEST_F(AfterARestoreTest, AmongEqualsWhoLedByTheBackupLeads) {
  Tell(3, 5, 900);
  Tell(2, 5, 900);
  Tell(1, 5, 900);
  Resume();
  EXPECT_EQ(Now().leader, BrokerId(1));
}

// A new process may have lost the records that its predecessor reported.
TEST_F(AfterARestoreTest, AnotherProcessHasAllTellAnew) {
  Tell(2, 5, 900);
  Tell(1, 5, 700);
  ASSERT_EQ(Now().last_known_leader, BrokerId(2));
  Advance(config.broker_session_timeout);
  epochs_[2] = Register(2, 'z');
  EXPECT_TRUE(ResponseOf(Beat(1, epochs_[1], log.log_end_offset())).wants_log_ends());
  Tell(2, 5, 10);
  Tell(1, 5, 700);
  Resume();
  EXPECT_EQ(Now().leader, BrokerId(1));
}

TEST_F(AfterARestoreTest, WhatCannotBeIsRefused) {
  const auto refuses = [this](const std::function<void(v1::HeartbeatRequest&)>& change) {
    v1::HeartbeatRequest request = Heartbeat(1, epochs_[1], log.log_end_offset());
    request.add_log_ends()->set_topic_id(topic_id_.ToBytes());
    change(request);
    return Report(request)->reason() == ErrorReason::INVALID_REQUEST;
  };
  EXPECT_FALSE(refuses([](auto&) {}));
  EXPECT_TRUE(refuses([](auto& r) { r.mutable_log_ends(0)->set_topic_id("short"); }));
  EXPECT_TRUE(refuses([](auto& r) { r.mutable_log_ends(0)->set_log_end_offset(-1); }));
  EXPECT_TRUE(refuses([](auto& r) { r.mutable_log_ends(0)->set_leader_epoch(-2); }));
  EXPECT_TRUE(refuses([](auto& r) {
    for (int i = 0; i < LogEnds::kMaxInRequest; ++i) {
      *r.add_log_ends() = r.log_ends(0);
    }
  }));
}

}  // namespace
}  // namespace kvorum::controller
