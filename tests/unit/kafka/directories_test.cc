// Log directories of Kafka brokers, metadata rules C9 and C10.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <string_view>
#include <vector>

#include "server/kafka/view/records.h"
#include "server/kafka/wire/batch_reader.h"
#include "server/kafka/wire/metadata_records.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/metadata_level.h"
#include "server/metadata/translation_hints.h"
#include "tests/unit/commands/metadata_world.h"
#include "tests/unit/commands/random_kafka_commands.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

Uuid Dir(char name) { return *Uuid::FromBytes(std::string(Uuid::kBytes, name)); }

// Brokers 1 and 2 have the directories a, b and c, d. Broker 3 has only e. Both partitions of topic
// "t" are on all three and led by broker 1, which has them in a and b.
class KafkaDirectoriesTest : public ::testing::Test {
 protected:
  KafkaDirectoriesTest() {
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
    world_.voters() = {KafkaController(9001)};
    EXPECT_TRUE(world_.Run(EnableKafka("4.3")).ok());
    Start(1, "ab");
    Start(2, "cd");
    Start(3, "e");
    world_.AddTopic("t", {{1, 2, 3}, {1, 2, 3}});
    EXPECT_THAT(Assign(1, 0, 'a'), ItemIsOk());
    EXPECT_THAT(Assign(1, 1, 'b'), ItemIsOk());
  }

  // Starts the broker, after a clean shutdown if it ran before.
  void Start(int32_t id, std::string_view dirs) {
    v1::RegisterBrokerRequest request = AsKafkaBroker(world_.Registration(id));
    for (const char dir : dirs) {
      request.add_log_dirs(Dir(dir).ToBytes());
    }
    if (const Broker* before = world_.image().brokers().Find(BrokerId(id))) {
      request.set_previous_broker_epoch(before->epoch.value());
    }
    ASSERT_TRUE(world_.Run(request).ok());
    world_.Unfence(id);
  }
  v1::AssignReplicasToDirsRequest Assignment(int32_t id, int32_t index, char dir) {
    v1::AssignReplicasToDirsRequest request;
    request.set_broker_id(id);
    request.set_broker_epoch(world_.broker(id).epoch.value());
    auto& item = *request.add_partitions();
    item.set_topic_id(world_.topic("t").id.ToString());
    item.set_partition_index(index);
    item.set_log_dir(Dir(dir).ToBytes());
    return request;
  }
  v1::ItemStatus Assign(int32_t id, int32_t index, char dir) {
    return world_.Run(Assignment(id, index, dir)).value().results(0).status();
  }
  void Heartbeat(int32_t id, std::string_view offline, std::string_view cordoned = "") {
    v1::HeartbeatRequest request;
    request.set_broker_id(id);
    for (const char dir : offline) {
      request.add_offline_log_dirs(Dir(dir).ToBytes());
    }
    request.mutable_cordoned_log_dirs();
    for (const char dir : cordoned) {
      request.mutable_cordoned_log_dirs()->add_ids(Dir(dir).ToBytes());
    }
    world_.Apply(SetOfflineLogDirs(world_.image(), BrokerId(id),
                                   OfflineLogDirsAfter(world_.image(), request).value()));
    world_.Apply(SetCordonedLogDirs(world_.image(), request));
  }
  v1::ItemStatus Move(const std::vector<int32_t>& replicas) {
    v1::AlterPartitionReassignmentsRequest request;
    auto& item = *request.add_partitions();
    item.mutable_topic()->set_name("t");
    item.mutable_replicas()->Assign(replicas.begin(), replicas.end());
    item.set_cancel(replicas.empty());
    return world_.Run(request).value().results(0).status();
  }
  v1::ItemStatus SetCordonConfig(const std::string& broker, const std::string& paths,
                                 bool is_checked) {
    v1::AlterConfigsRequest request;
    auto& item = *request.add_resources();
    item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    item.mutable_resource()->set_name(broker);
    item.set_checked_by_broker(is_checked);
    auto& operation = *item.add_operations();
    operation.set_operation(v1::CONFIG_OPERATION_SET);
    operation.set_name("cordoned.log.dirs");
    operation.set_value(paths);
    return world_.Run(request).value().results(0).status();
  }
  Partition Get(int32_t index) const { return world_.partition("t", index); }

  World world_;
};

// Returns the record as a broker decodes it.
template <typename Record>
Record Translated(const v1::MetadataRecord& record) {
  kafka::BatchBuilder builder;
  kafka::AddKafkaRecord(record, builder);
  std::string bytes;
  builder.Finish(0, 1, 0, bytes);
  Record decoded;
  const std::string_view value = kafka::ReadRecords(*kafka::ReadBatch(bytes))->front().value;
  kafka::Reader(value.substr(3), {.version = 2})(decoded);
  return decoded;
}

TEST_F(KafkaDirectoriesTest, HintsOmitUnchangedFieldsAndNameAnOnlyDirectory) {
  Partition before = *world_.topic("t").partitions.Find(0);
  v1::MetadataRecord record;
  *record.mutable_partition() = before.ToRecord(world_.topic("t").id, 0);
  AddKafkaHints(world_.image(), *record.mutable_partition());
  const Uuid unassigned({0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1});
  EXPECT_THAT(Translated<kafka::PartitionRecord>(record).directories,
              ElementsAre(Dir('a'), unassigned, Dir('e')));

  record.mutable_partition_change()->set_topic_id(world_.topic("t").id.ToBytes());
  EXPECT_TRUE(Translated<kafka::PartitionChangeRecord>(record).isr.has_value());
  const Partition after = before;
  before.elr = {BrokerId(2)};
  AddKafkaHints(world_.image(), before, after, *record.mutable_partition_change());
  const auto change = Translated<kafka::PartitionChangeRecord>(record);
  EXPECT_THAT(change.eligible_leader_replicas, ::testing::Optional(IsEmpty()));
  EXPECT_FALSE(change.isr || change.leader || change.adding_replicas || change.removing_replicas ||
               change.leader_recovery_state || change.last_known_elr || change.directories);
}

TEST_F(KafkaDirectoriesTest, OnlyTheReplicasOfAFailedDirectoryLeaveTheIsr) {
  const Partition untouched = Get(0);
  Heartbeat(1, "b");
  EXPECT_TRUE(world_.log().back().second.has_broker_registration_change());
  EXPECT_EQ(Get(0), untouched);
  EXPECT_THAT(Ids(Get(1).isr), ElementsAre(2, 3));
  EXPECT_EQ(Get(1).leader, BrokerId(2));
  EXPECT_TRUE(world_.broker(1).is_active());
  EXPECT_THAT(world_.ReportIsr("t", 1, {1, 2, 3}).status(),
              ItemHasReason(ErrorReason::INELIGIBLE_REPLICA));
  // A late heartbeat does not revive the directory, and an unknown id is ignored.
  Heartbeat(1, "z");
  EXPECT_THAT(world_.broker(1).offline_log_dirs, ElementsAre(Dir('b')));
}

TEST_F(KafkaDirectoriesTest, AReplicaInAnOfflineDirectoryIsNeverElected) {
  world_.ReportIsr("t", 1, {1});
  world_.Fence(2);
  world_.Fence(3);
  Heartbeat(1, "b");
  EXPECT_THAT(Ids(Get(1).elr), ElementsAre(2, 3));
  v1::ElectLeadersRequest election;
  election.set_election_type(v1::ELECTION_TYPE_UNCLEAN);
  election.add_topics()->mutable_topic()->set_name("t");
  EXPECT_THAT(world_.Run(election).value().results(0).status(),
              ItemHasReason(ErrorReason::ELIGIBLE_LEADERS_NOT_AVAILABLE));
}

TEST_F(KafkaDirectoriesTest, TheLastReplicaLeadsAgainOnlyWithItsDirectory) {
  ASSERT_THAT(Move({1}), ItemIsOk());
  Start(1, "b");
  EXPECT_EQ(Get(0).leader, kNoLeader);
  EXPECT_THAT(Ids(Get(0).elr), IsEmpty());
  Start(1, "ab");
  EXPECT_EQ(Get(0).leader, BrokerId(1));
}

TEST_F(KafkaDirectoriesTest, AssigningToAnOfflineDirectoryLeavesTheIsr) {
  Heartbeat(2, "d");
  EXPECT_THAT(Ids(Get(0).isr), ElementsAre(1, 2, 3));
  EXPECT_THAT(Assign(2, 0, 'd'), ItemIsOk());
  EXPECT_THAT(Assign(1, 0, 'z'), ItemHasReason(ErrorReason::STALE_BROKER_EPOCH));
  v1::AssignReplicasToDirsRequest lost = Assignment(1, 0, 'z');
  lost.mutable_partitions(0)->set_log_dir(kLostLogDir.ToBytes());
  EXPECT_THAT(world_.Run(lost).value().results(0).status(), ItemIsOk());
  EXPECT_THAT(Ids(Get(0).isr), ElementsAre(3));
  EXPECT_THAT(Get(0).directories, ElementsAre(kLostLogDir, Dir('d'), Uuid()));
  EXPECT_THAT(Assign(2, 0, 'c'), ItemIsOk());
  EXPECT_THAT(world_.ReportIsr("t", 0, {2, 3}).status(), ItemIsOk());
}

TEST_F(KafkaDirectoriesTest, TheOnlyDirectoryIsStoredOnlyOnceItChanges) {
  EXPECT_THAT(world_.Plan(Assignment(3, 0, 'e')).value().records, IsEmpty());
  Start(3, "e");
  EXPECT_EQ(Get(0).DirectoryOf(BrokerId(3)), Uuid());
  Start(3, "f");
  EXPECT_EQ(Get(0).DirectoryOf(BrokerId(3)), Dir('e'));
  EXPECT_THAT(world_.ReportIsr("t", 0, {1, 2, 3}).status(),
              ItemHasReason(ErrorReason::INELIGIBLE_REPLICA));
  EXPECT_THAT(Assign(3, 0, 'f'), ItemIsOk());
  EXPECT_EQ(Get(0).DirectoryOf(BrokerId(3)), Uuid());
}

TEST_F(KafkaDirectoriesTest, ReplicasKeepTheirDirectoriesThroughReassignments) {
  Start(4, "gh");
  Assign(2, 0, 'd');
  ASSERT_THAT(Move({4, 2}), ItemIsOk());
  EXPECT_THAT(Get(0).directories, ElementsAre(Uuid(), Dir('d'), Dir('a'), Uuid()));
  ASSERT_THAT(Move({}), ItemIsOk());
  EXPECT_THAT(Get(0).directories, ElementsAre(Dir('d'), Dir('a'), Uuid()));
  ASSERT_THAT(Move({3}), ItemIsOk());
  EXPECT_THAT(Get(0).directories, IsEmpty());
}

// The rival may have lost directory b, and created the replica again in a.
TEST_F(KafkaDirectoriesTest, AReplicaDoesNotMoveWhileAnotherProcessTriesToRegister) {
  world_.liveness().rivals = {BrokerId(1), BrokerId(2)};
  EXPECT_THAT(Assign(1, 1, 'a'), ItemHasReason(ErrorReason::STALE_BROKER_EPOCH));
  EXPECT_THAT(Assign(2, 1, 'c'), ItemIsOk());
}

TEST_F(KafkaDirectoriesTest, BadAssignmentsAreRefused) {
  Start(4, "gh");
  EXPECT_THAT(Assign(4, 0, 'g'), ItemHasReason(ErrorReason::NOT_LEADER_OR_FOLLOWER));
  EXPECT_THAT(Assign(1, 2, 'a'), ItemHasReason(ErrorReason::UNKNOWN_TOPIC_OR_PARTITION));
  EXPECT_THAT(Assign(1, 0, '\0'), ItemHasReason(ErrorReason::INVALID_REQUEST));
  v1::AssignReplicasToDirsRequest request = Assignment(2, 0, 'c');
  request.MergeFrom(Assignment(2, 0, 'd'));
  EXPECT_THAT(world_.Run(request).value().results(1).status(),
              ItemHasReason(ErrorReason::INVALID_REQUEST));
  request.set_broker_epoch(0);
  EXPECT_THAT(world_.Plan(request), HasReason(ErrorReason::STALE_BROKER_EPOCH));
}

TEST_F(KafkaDirectoriesTest, ABrokerWithoutAUsableDirectoryGetsNoNewReplicas) {
  Start(4, "gh");
  Heartbeat(4, "", "g");
  EXPECT_FALSE(world_.broker(4).IsCordoned());
  Heartbeat(4, "h", "g");
  EXPECT_THAT(Move({1, 2, 4}).message(), HasSubstr("cordoned"));
  Start(4, "g");  // the cordon outlasts a restart
  v1::CreateTopicsRequest request;
  v1::NewTopic& topic = *request.add_topics();
  topic.set_name("new");
  topic.set_replication_factor(4);
  EXPECT_THAT(world_.Run(request).value().results(0).status(),
              ItemHasReason(ErrorReason::INVALID_REPLICATION_FACTOR));
  topic.clear_replication_factor();
  topic.add_assignments()->add_replicas(4);
  EXPECT_THAT(world_.Run(request).value().results(0).status().message(), HasSubstr("cordoned"));
  Heartbeat(4, "", "");
  EXPECT_THAT(world_.Run(request).value().results(0).status(), ItemIsOk());
  Heartbeat(3, "", "e");
  EXPECT_THAT(Move({3, 1}), ItemIsOk());  // it keeps what it has
}

TEST_F(KafkaDirectoriesTest, OnlyABrokerCanAddToItsCordonedPaths) {
  const auto refused = ItemHasReason(ErrorReason::INVALID_CONFIG);
  EXPECT_THAT(SetCordonConfig("1", "/a", false), refused);
  EXPECT_THAT(SetCordonConfig("", "/a", true), refused);
  EXPECT_THAT(SetCordonConfig("1", "/a, /b", true), ItemIsOk());
  EXPECT_THAT(SetCordonConfig("1", "/b,/c", false), refused);
  EXPECT_THAT(SetCordonConfig("1", "/b", false), ItemIsOk());
  EXPECT_THAT(SetCordonConfig("1", "", false), ItemIsOk());
}

TEST_F(KafkaDirectoriesTest, ARowGrowsByOneByteForEachReplicaOnlyWithDirectories) {
  world_.AddTopic("plain", {{1, 2, 3}});
  EXPECT_EQ(world_.topic("plain").partitions.RowAt(0).size(), 9u);
  EXPECT_EQ(world_.topic("t").partitions.RowAt(0).size(), 12u);
}

// The copy numbers the directories in another order.
TEST(KafkaRandomDirectoriesTest, NoIsrHoldsAnOfflineReplicaAndASnapshotGivesTheSameHash) {
  int offline_replicas = 0;
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    kafka::RandomKafkaCommands commands(seed, 33);
    const World& world = commands.world();
    for (int step = 0; step < 400; ++step) {
      commands.Step();
      for (const auto& [id, topic] : world.image().topics().by_id) {
        for (const auto& [index, partition] : topic.partitions) {
          for (const BrokerId replica : partition.replicas) {
            const Broker* broker = world.image().brokers().Find(replica);
            if (broker != nullptr && !broker->IsOnline(partition.DirectoryOf(replica))) {
              ++offline_replicas;
              ASSERT_FALSE(partition.leader != kNoLeader && Contains(partition.isr, replica))
                  << "seed " << seed;
            }
          }
        }
      }
    }
    MetadataDelta copy(*MetadataImage::Empty());
    ImageCursor records(world.shared_image(), Audience::kControllers);
    for (v1::MetadataRecord record; records.Next(record); record.Clear()) {
      copy.Replay(record, world.next_offset());
    }
    EXPECT_EQ(copy.Apply(world.image().provenance())->StateHash(), world.image().StateHash());
  }
  EXPECT_GT(offline_replicas, 0);
}

}  // namespace
}  // namespace kvorum
