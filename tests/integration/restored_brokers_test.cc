// Tests brokers whose cluster is restored from a backup.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "server/base/uuid.h"
#include "tests/integration/fake_broker.h"
#include "tests/integration/live_broker.h"
#include "tests/integration/restore_fixture.h"

namespace kvorum::testing {
namespace {

using ::testing::Each;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr int32_t kNobody = -1;

class RestoredBrokersTest : public RestoreFixture {};

v1::GetTopicResponse TopicOf(client::ControllerClient& client) {
  v1::GetTopicRequest request;
  request.mutable_topic()->set_name("t");
  const auto topic = client.GetTopic(request);
  return topic.ok() ? *topic : v1::GetTopicResponse();
}

// Returns the partition leaders of topic "t".
std::vector<int32_t> LeadersOf(client::ControllerClient& client) {
  std::vector<int32_t> leaders;
  const v1::GetTopicResponse topic = TopicOf(client);
  for (const v1::PartitionInfo& partition : topic.partitions()) {
    leaders.push_back(partition.leader());
  }
  return leaders;
}

// Returns whether `broker` leads a partition of topic "t", or true if no partitions were returned.
bool Leads(client::ControllerClient& client, int32_t broker) {
  const std::vector<int32_t> leaders = LeadersOf(client);
  return leaders.empty() || std::find(leaders.begin(), leaders.end(), broker) != leaders.end();
}

TEST_F(RestoredBrokersTest, BrokersServeAfterTheOperatorsWordOnly) {
  int64_t old_epoch = -1;
  {
    Cluster cluster;
    cluster.StartAll();
    const auto client = cluster.MakeClient();
    FakeBroker broker(*client, 1);
    ASSERT_TRUE(broker.Register());
    ASSERT_TRUE(broker.BecomeUnfenced());
    old_epoch = broker.epoch();
    ASSERT_EQ(
        Kvorumctl(cluster.endpoints(), {"topic", "create", "t", "--partitions", "3"}).exit_code, 0);
    ASSERT_THAT(LeadersOf(*client), ElementsAre(1, 1, 1));
    ASSERT_EQ(Save(cluster).exit_code, 0);
  }
  Cluster cluster(OnEmptyDisks());
  ASSERT_NO_FATAL_FAILURE(StartWaiting(cluster));
  const CommandResult restored = Restore(cluster);
  ASSERT_EQ(restored.exit_code, 0) << restored.output;
  EXPECT_THAT(restored.output, HasSubstr("cluster resume"));
  const auto client = cluster.MakeClient(kPatience);
  FakeBroker broker(*client, 1);
  ASSERT_TRUE(broker.Register());
  EXPECT_GT(broker.epoch(), old_epoch + (int64_t{1} << 40));
  const auto held = broker.Heartbeat(client->ListBrokers({})->header().applied().offset());
  ASSERT_TRUE(held.ok()) << client::ToText(held.error());
  EXPECT_TRUE(held->is_caught_up());
  EXPECT_TRUE(held->is_fenced());
  EXPECT_THAT(LeadersOf(*client), Each(kNobody));

  const CommandResult unsure = Kvorumctl(cluster.endpoints(), {"cluster", "resume"});
  EXPECT_EQ(unsure.exit_code, kConflict) << unsure.output;
  EXPECT_THAT(unsure.output, HasSubstr("reported their log ends"));
  EXPECT_TRUE(held->wants_log_ends());
  v1::HeartbeatRequest told;
  told.set_broker_id(1);
  told.set_broker_epoch(broker.epoch());
  told.set_log_ends_are_told(true);
  ASSERT_TRUE(client->Heartbeat(told).ok());
  const CommandResult resumed = Kvorumctl(cluster.endpoints(), {"cluster", "resume"});
  ASSERT_EQ(resumed.exit_code, 0) << resumed.output;
  EXPECT_TRUE(broker.BecomeUnfenced());
  EXPECT_THAT(LeadersOf(*client), ElementsAre(1, 1, 1));
}

// Models the brokers' replica logs for topic "t". The logs must not change while brokers can be
// queried for their end offsets.
class ReplicaLogs {
 public:
  using Record = std::pair<int32_t, std::string>;  // leader epoch, value
  using Log = std::vector<Record>;

  void Write(int32_t partition, int32_t epoch, const std::string& value,
             const std::vector<int32_t>& brokers) {
    for (const int32_t broker : brokers) {
      logs_[{broker, partition}].emplace_back(epoch, value);
    }
  }

  std::vector<v1::PartitionLogEnd> EndsOf(int32_t broker, const std::string& topic_id) const {
    std::vector<v1::PartitionLogEnd> ends;
    for (const auto& [key, log] : logs_) {
      if (key.first == broker) {
        v1::PartitionLogEnd& end = ends.emplace_back();
        end.set_topic_id(topic_id);
        end.set_partition_index(key.second);
        end.set_leader_epoch(log.empty() ? -1 : log.back().first);
        end.set_log_end_offset(static_cast<int64_t>(log.size()));
      }
    }
    return ends;
  }

  // Makes the followers truncate records that the leader lacks, and copy the rest.
  void Follow(int32_t partition, int32_t leader) {
    const Log& leading = logs_.at({leader, partition});
    for (auto& [key, log] : logs_) {
      if (key.second == partition) {
        log = leading;
      }
    }
  }

  const Log& Of(int32_t broker, int32_t partition) const { return logs_.at({broker, partition}); }

 private:
  std::map<std::pair<int32_t, int32_t>, Log> logs_;  // by broker and partition
};

// Runs brokers 1 to 3 on the client library, with logs that are newer than the backup.
class BrokersAheadOfTheBackupTest : public RestoreFixture {
 protected:
  using LiveBrokers = std::vector<std::unique_ptr<LiveBroker>>;

  // Writes records, saves a backup, and writes more records. Failures are fatal.
  void WriteAndSave() {
    Cluster cluster;
    cluster.StartAll();
    LiveBrokers brokers;
    for (const int32_t id : all_) {
      brokers.push_back(std::make_unique<LiveBroker>(cluster, id, 0));
      ASSERT_TRUE(brokers.back()->Start());
    }
    const CommandResult created =
        Kvorumctl(cluster.endpoints(),
                  {"topic", "create", "t", "--partitions", "3", "--replication-factor", "3"});
    ASSERT_EQ(created.exit_code, 0) << created.output;
    const auto client = cluster.MakeClient();
    const v1::GetTopicResponse before = TopicOf(*client);
    topic_id_ = Uuid::Parse(before.topic().topic_id())->ToBytes();
    for (const v1::PartitionInfo& partition : before.partitions()) {
      logs_.Write(partition.partition_index(), partition.leader_epoch(), "saved", all_);
    }
    ASSERT_EQ(Save(cluster).exit_code, 0);

    // Broker 1 fails with unreplicated records. The others then acknowledge writes in a later
    // epoch, and their logs remain shorter.
    for (const v1::PartitionInfo& partition : before.partitions()) {
      for (int i = 0; i < 10 && partition.leader() == 1; ++i) {
        logs_.Write(partition.partition_index(), partition.leader_epoch(), "unacknowledged", {1});
      }
    }
    ASSERT_TRUE(Leads(*client, 1));
    brokers.front()->Stop();
    ASSERT_TRUE(Eventually([&] { return !Leads(*client, 1); }));
    const v1::GetTopicResponse moved = TopicOf(*client);
    for (const v1::PartitionInfo& partition : moved.partitions()) {
      logs_.Write(partition.partition_index(), partition.leader_epoch(), "later", {2, 3});
    }
  }

  // Replicates from the leaders in `topic`, and checks that every acknowledged record is present.
  void ExpectNothingIsLost(const v1::GetTopicResponse& topic) {
    ASSERT_EQ(topic.partitions_size(), 3);
    for (const v1::PartitionInfo& partition : topic.partitions()) {
      const int32_t index = partition.partition_index();
      logs_.Follow(index, partition.leader());
      for (const int32_t id : all_) {
        const ReplicaLogs::Log& log = logs_.Of(id, index);
        ASSERT_EQ(log.size(), 2U) << "partition " << index << " on broker " << id;
        EXPECT_EQ(log[0].second, "saved");
        EXPECT_EQ(log[1].second, "later");
      }
    }
  }

  const std::vector<int32_t> all_ = {1, 2, 3};
  ReplicaLogs logs_;
  std::string topic_id_;
};

TEST_F(BrokersAheadOfTheBackupTest, LoseNoRecord) {
  ASSERT_NO_FATAL_FAILURE(WriteAndSave());
  Cluster cluster(OnEmptyDisks());
  ASSERT_NO_FATAL_FAILURE(StartWaiting(cluster));
  const CommandResult restored = Restore(cluster);
  ASSERT_EQ(restored.exit_code, 0) << restored.output;
  LiveBrokers brokers;
  for (const int32_t id : all_) {
    brokers.push_back(std::make_unique<LiveBroker>(
        cluster, id, 0, [this, id] { return logs_.EndsOf(id, topic_id_); }));
    brokers.back()->Begin();
  }
  const auto client = cluster.MakeClient(kPatience);
  CommandResult resumed;
  ASSERT_TRUE(Eventually([&] {
    EXPECT_THAT(LeadersOf(*client), Each(kNobody)) << "somebody would cut a log";
    resumed = Kvorumctl(cluster.endpoints(), {"cluster", "resume"});
    return resumed.exit_code == 0;
  })) << resumed.output;
  ASSERT_TRUE(Eventually([&] { return !Leads(*client, kNobody); }));
  ExpectNothingIsLost(TopicOf(*client));
}

}  // namespace
}  // namespace kvorum::testing
