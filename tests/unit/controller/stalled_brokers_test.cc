// Brokers that are alive, but have stopped their heartbeats or apply no more metadata.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

class StalledBrokersTest : public ControllerFixture {
 protected:
  void SetUp() override {
    config.bootstrap_metadata_level = kMaxMetadataLevel;
    Activate();
    for (const int32_t id : {1, 2, 3}) {
      epochs[id] = RegisterUnfenced(id);
    }
  }

  Offset End() const { return committed->provenance().end_offset; }
  v1::AcknowledgeMetadataRequest Acknowledgement(int32_t id, Offset applied) {
    v1::AcknowledgeMetadataRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(epochs[id]);
    request.set_applied_offset(applied.value());
    return request;
  }
  void Reject(int32_t id) {
    stuck_at[id] = End();
    v1::AcknowledgeMetadataRequest request = Acknowledgement(id, End());
    request.mutable_rejected()->set_offset(End().value());
    Submit(Put("unknown"));
    Report(request);
    CommitAll();
  }
  void CreateTopic(const std::vector<int32_t>& replicas) {
    v1::CreateTopicsRequest request;
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name("orders");
    topic.add_assignments()->mutable_replicas()->Assign(replicas.begin(), replicas.end());
    Submit(request);
    CommitAll();
  }
  int32_t Leader() const {
    return committed->topics().Find("orders")->partitions.Find(0)->leader.value();
  }
  // Lets every broker send a heartbeat each second. Those in `stuck_at` report that offset.
  void Pass(int seconds) {
    for (int second = 0; second < seconds; ++second) {
      RunTimersFor(std::chrono::seconds(1));
      for (const auto& [id, epoch] : epochs) {
        v1::HeartbeatRequest request =
            Heartbeat(id, epoch, stuck_at.contains(id) ? stuck_at[id] : End());
        request.set_want_shutdown(id == leaving);
        Report(request);
        CommitAll();
      }
    }
  }

  std::map<int32_t, int64_t> epochs;
  std::map<int32_t, Offset> stuck_at;
  int32_t leaving = -1;  // it is fenced when it may exit
};

TEST_F(StalledBrokersTest, OnlyAHeartbeatRenewsASession) {
  for (int second = 1; second <= 11; ++second) {
    RunTimersFor(std::chrono::seconds(1));
    CommitAll();
    Beat(1, epochs[1], End());
    Report(Acknowledgement(2, End()));
    Hold(3, epochs[3], second);
  }
  EXPECT_FALSE(IsFenced(1));
  EXPECT_TRUE(IsFenced(2));
  EXPECT_TRUE(IsFenced(3));
}

TEST_F(StalledBrokersTest, ARejectingBrokerIsNeitherElectedNorWaitedFor) {
  CreateTopic({1, 2, 3});
  Reject(2);
  leaving = 1;
  Pass(2);
  EXPECT_EQ(Leader(), 3);
  EXPECT_TRUE(IsFenced(1));
  EXPECT_FALSE(IsFenced(2));
}

TEST_F(StalledBrokersTest, ARejectingBrokerGetsNewReplicasOnlyWhereOthersRunOut) {
  Reject(2);
  Pass(1);
  for (const int32_t factor : {1, 2, 3}) {
    v1::CreateTopicsRequest request;
    v1::NewTopic& topic = *request.add_topics();
    topic.set_name("copies-" + std::to_string(factor));
    topic.set_partition_count(6);
    topic.set_replication_factor(factor);
    Submit(request);
    CommitAll();
    for (int32_t index = 0; index < 6; ++index) {
      const Partition partition = *committed->topics().Find(topic.name())->partitions.Find(index);
      EXPECT_NE(partition.replicas.front(), BrokerId(2));
      EXPECT_EQ(std::ranges::contains(partition.replicas, BrokerId(2)), factor == 3);
    }
  }
}

TEST_F(StalledBrokersTest, ADrainedBrokerIsElectedBeforeARejectingOne) {
  CreateTopic({1, 2, 3});
  v1::DrainBrokerRequest drain;
  drain.set_broker_id(3);
  Submit(drain);
  CommitAll();
  ASSERT_TRUE(committed->brokers().Find(BrokerId(3))->is_drained);
  Reject(2);
  leaving = 1;
  Pass(2);
  EXPECT_EQ(Leader(), 3);
}

TEST_F(StalledBrokersTest, AShutdownWaitsOneSessionForABrokerWithoutProgress) {
  CreateTopic({1, 2});
  Pass(1);
  stuck_at[3] = End();
  leaving = 1;
  Pass(9);
  EXPECT_FALSE(IsFenced(1));
  Pass(1);
  EXPECT_TRUE(IsFenced(1));
}

TEST_F(StalledBrokersTest, AShutdownKeepsWaitingForABrokerThatMakesProgress) {
  CreateTopic({1, 2});
  stuck_at[3] = End();
  for (int i = 0; i < 30; ++i) {
    Submit(Put("backlog"));
  }
  leaving = 1;
  for (int i = 0; i < 25; ++i) {
    Pass(1);
    ++stuck_at[3];
  }
  EXPECT_FALSE(IsFenced(1));
  EXPECT_FALSE(IsFenced(3));
}

TEST_F(StalledBrokersTest, AStalledLeaderIsFencedUntilItCatchesUp) {
  CreateTopic({1, 2, 3});
  stuck_at[1] = End();
  Pass(15);
  EXPECT_EQ(Leader(), 1);
  Pass(10);
  EXPECT_EQ(Leader(), 2);
  EXPECT_TRUE(IsFenced(1));
  stuck_at.clear();
  Pass(2);
  EXPECT_FALSE(IsFenced(1));
}

TEST_F(StalledBrokersTest, NoBrokerIsFencedWhileMostAreStalled) {
  CreateTopic({1, 2, 3});
  Reject(1);
  Reject(2);
  Pass(60);
  EXPECT_FALSE(IsFenced(1));
  EXPECT_FALSE(IsFenced(2));
}

TEST_F(StalledBrokersTest, TheLastInSyncReplicaIsNotFenced) {
  CreateTopic({1});
  Reject(1);
  Pass(60);
  EXPECT_TRUE(committed->brokers().IsStalled(BrokerId(1)));
  EXPECT_FALSE(IsFenced(1));
}

}  // namespace
}  // namespace kvorum::controller
