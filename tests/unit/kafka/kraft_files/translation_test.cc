// Tests how the import and the export translate the metadata.
#include "server/base/errors.h"
#include "server/base/random.h"
#include "server/kafka/kraft_files/export.h"
#include "server/kafka/kraft_files/take_over.h"
#include "server/metadata/metadata_delta.h"
#include "server/metadata/restored_image.h"
#include "tests/fuzz/kraft_log.h"
#include "tests/unit/kafka/kraft_files/kraft_fixture.h"

namespace kvorum::kafka {
namespace {

using Ids = std::vector<int32_t>;
using Property = v1::KafkaImportReport::Property;

BrokerList Brokers(const Ids& ids) { return {ids.begin(), ids.end()}; }

// Has one of everything that a move keeps.
LogBytes RichLog() {
  RegisterBrokerRecord jbod = KraftBroker(4, {Id(41), Id(42)});
  jbod.cordoned_log_dirs = {Id(42)};
  jbod.rack = "east";
  PartitionRecord moving = KraftPartition(Id(11), {4, 1, 2});
  moving.isr = {2, 1};
  moving.leader = 1;
  moving.adding_replicas = {4};
  moving.removing_replicas = {2};
  moving.directories = {Id(42), Id(101), Id(102)};
  const Bytes key{std::string(32, 'k')};
  LogBytes log = LogBytes().AddCluster().AddTopic("__transaction_state", 10);
  log.Add(
      jbod, TopicRecord{"moving", Id(11)}, moving, FeatureLevelRecord{"group.version", 1},
      ConfigRecord{kTopicResource, "moving", "retention.ms", "5"},
      ConfigRecord{kBrokerResource, "1", "listener.name.x.ssl.key.password", "hidden"},
      ClientQuotaRecord{{{"user", "alice"}, {"client-id", std::nullopt}}, "producer_byte_rate", 9},
      AccessControlEntryRecord{Id(50), 2, "moving", 3, "User:alice", "*", 3, 3},
      UserScramCredentialRecord{"alice", 1, {"salt"}, key, key, 4096},
      ProducerIdsRecord{1, 1, 2000}, FencingRecord<true>{3, 3});
  return log;
}

class MoveTest : public KraftFixture {
 protected:
  void SetUp() override { properties_ += kSecuredProperties; }

  // Replaces the KRaft directory with an export of `source`, and returns KRaft's view of it.
  KraftState Export(const std::shared_ptr<const MetadataImage>& source,
                    const std::vector<v1::KafkaVoter>& voters = {}) {
    const ExportedSnapshot snapshot = ExportToKraft(source, voters).value();
    std::filesystem::remove_all(Directory());
    WriteFile(SnapshotFileName(snapshot.id), snapshot.bytes);
    KraftLogReader reader(KraftLogReader::Depth::kRecords);
    EXPECT_TRUE(reader.ReadSnapshot("export", snapshot.id, snapshot.bytes).ok());
    return reader.Finish().state;
  }
  std::shared_ptr<const MetadataImage> With(const v1::MetadataRecord& record) {
    MetadataDelta delta(image());
    delta.Replay(record, image().provenance().end_offset);
    return delta.Apply(image().provenance());
  }
  const Property& PropertyNamed(std::string_view name) const {
    const auto& all = result_.report.properties();
    return *std::find_if(all.begin(), all.end(),
                         [name](const auto& one) { return one.name() == name; });
  }
};

TEST_F(MoveTest, TheImportKeepsIdsEpochsAndMovesInProgress) {
  WriteSegment(RichLog().bytes);
  ASSERT_THAT(Import(), IsEmpty());
  const Partition moving = PartitionOf("moving");
  EXPECT_EQ(moving.isr, Brokers({1, 2}));
  EXPECT_EQ(moving.adding, Brokers({4}));
  EXPECT_EQ(moving.removing, Brokers({2}));
  EXPECT_THAT(moving.directories, ElementsAre(Id(42), Uuid(), Uuid()));
  EXPECT_EQ(moving.leader_epoch, 0);
  EXPECT_EQ(PartitionOf("__transaction_state").leader_epoch, 1);
  EXPECT_EQ(PartitionOf("__transaction_state").partition_epoch, 1);
  EXPECT_TRUE(image().brokers().Find(BrokerId(3))->is_fenced);
  EXPECT_EQ(image().brokers().Find(BrokerId(4))->epoch, BrokerEpoch(4));
  EXPECT_THAT(*image().brokers().Find(BrokerId(4))->cordoned_log_dirs, ElementsAre(Id(42)));
  EXPECT_TRUE(image().acls().by_id.Contains(Id(50)));
  EXPECT_EQ(image().producer_ids().next_producer_id(), 2000);
  EXPECT_EQ(image().quotas().quotas.size(), 1);
  EXPECT_EQ(image().credentials().credentials.size(), 1);
  EXPECT_TRUE(image().configs().HoldsSecret(
      {v1::CONFIG_RESOURCE_TYPE_BROKER, "1", "listener.name.x.ssl.key.password"}));
  EXPECT_THAT(notes(), Contains(AllOf(HasSubstr("User:alice"), HasSubstr("gRPC"))));
}

// Leaves out the topics, and the epochs of the imported log.
uint64_t HashOfUnchangedState(const MetadataImage& image) {
  KafkaImage kafka = image.kafka();
  kafka.Replay(v1::KafkaHistoryRecord(), Offset(0));
  return image.StateHash() - image.topics().state_hash - image.kafka().state_hash +
         kafka.state_hash;
}

TEST_F(MoveTest, AnExportAndAnImportChangeOnlyTheCoordinatorsEpochs) {
  WriteSegment(RichLog().bytes);
  ASSERT_THAT(Import(), IsEmpty());
  const std::string dynamic = "9001@new:9093:" + KafkaIdText(Id(1));
  for (const auto& voters : {std::vector<v1::KafkaVoter>(), *ParseKafkaVoters(dynamic, true)}) {
    const std::shared_ptr<const MetadataImage> before = backup_.image;
    const int32_t epoch = PartitionOf("__transaction_state").leader_epoch;
    const KraftState exported = Export(before, voters);
    EXPECT_EQ(exported.voters.has_value(), !voters.empty());
    EXPECT_THAT(exported.topics.at(Id(11)).partitions.at(0).directories,
                ElementsAre(Id(42), Id(101), Id(102)));
    ASSERT_THAT(Import(), IsEmpty());
    EXPECT_EQ(image().provenance().end_offset, before->provenance().end_offset + kOffsetsSkipped);
    EXPECT_EQ(PartitionOf("__transaction_state").leader_epoch, epoch + 2);
    EXPECT_EQ(PartitionOf("moving"), *before->topics().Find("moving")->partitions.Find(0));
    EXPECT_EQ(HashOfUnchangedState(image()), HashOfUnchangedState(*before));
  }
}

TEST_F(MoveTest, TheLastIsrMemberOfALeaderlessPartitionStaysInTheIsr) {
  WriteSegment(LogBytes()
                   .AddCluster()
                   .AddTopic("a", 10)
                   .Add(PartitionChangeRecord{.topic_id = Id(10), .isr = Ids{2}, .leader = -1})
                   .bytes);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(PartitionOf("a").elr, IsEmpty());
  EXPECT_EQ(PartitionOf("a").isr, Brokers({2}));
  EXPECT_EQ(PartitionOf("a").leader_epoch, 1);
  const PartitionRecord exported = Export(backup_.image).topics.at(Id(10)).partitions.at(0);
  EXPECT_EQ(exported.isr, Ids{2});
  EXPECT_FALSE(exported.eligible_leader_replicas.has_value());
}

TEST_F(MoveTest, ClearElrRaisesOnlyThePartitionsThatItChanges) {
  const PartitionChangeRecord shrink{
      .topic_id = Id(10), .isr = Ids{1}, .eligible_leader_replicas = Ids{2}};
  WriteSegment(LogBytes()
                   .AddCluster()
                   .AddTopic("a", 10)
                   .AddTopic("b", 11)
                   .Add(shrink, ClearElrRecord())
                   .bytes);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(PartitionOf("a").elr, IsEmpty());
  EXPECT_EQ(PartitionOf("a").partition_epoch, 2);
  EXPECT_EQ(PartitionOf("b").partition_epoch, 0);
}

struct FirstPartitionRecord : AnyPartitionRecord {
  static constexpr RecordType kType{3, 0};
};
struct FirstBrokerRecord : AnyRegisterBrokerRecord {
  int16_t version() const { return 0; }
};

TEST_F(MoveTest, RecordsFromBeforeAnUpgradeAreUnderstood) {
  WriteSegment(LogBytes()
                   .AddCluster()
                   .Add(FirstBrokerRecord{{KraftBroker(5)}}, TopicRecord{"old", Id(10)},
                        FirstPartitionRecord{{KraftPartition(Id(10), {5})}},
                        ZkMigrationStateRecord(),
                        ConfigRecord{kTopicResource, "old", "message.format.version", "2.8"},
                        ConfigRecord{kTopicResource, "deleted", "retention.ms", "1"})
                   .bytes);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_EQ(PartitionOf("old").leader, BrokerId(5));
  EXPECT_TRUE(image().brokers().IsActive(BrokerId(5)));
  for (const char* left_out : {"ZooKeeper", "message.format.version", "missing topic 'deleted'"}) {
    EXPECT_THAT(notes(), Contains(HasSubstr(left_out)));
  }
}

TEST_F(MoveTest, AReplicaThatIsAddedAndRemovedIsExportedAsRemoved) {
  WriteSegment(
      LogBytes().AddCluster().Add(TopicRecord{"a", Id(10)}, KraftPartition(Id(10), {1})).bytes);
  ASSERT_THAT(Import(), IsEmpty());
  Partition replaced{.replicas = Brokers({1, 2, 3}),
                     .isr = Brokers({1}),
                     .adding = Brokers({2, 3}),
                     .removing = Brokers({3}),
                     .leader = BrokerId(1)};
  v1::MetadataRecord record;
  replaced.ToRecord(Id(10), 1, *record.mutable_partition());
  const PartitionRecord exported = Export(With(record)).topics.at(Id(10)).partitions.at(1);
  EXPECT_EQ(exported.adding_replicas, Ids{2});
  EXPECT_EQ(exported.removing_replicas, Ids{3});
}

TEST_F(MoveTest, TheExportRefusesIdsThatBrokersWouldConfuse) {
  WriteSegment(RichLog().bytes);
  ASSERT_THAT(Import(), IsEmpty());
  const auto voters = [](const std::string& text) {
    return *ParseKafkaVoters(text + ":" + KafkaIdText(Id(1)), true);
  };
  v1::MetadataRecord record;
  *record.mutable_kafka_quorum()->add_voters() = voters("9001@k1:9093").front();
  const auto refusal = [&](const std::string& text) {
    return MessageOf(ExportToKraft(With(record), voters(text)).status());
  };
  EXPECT_THAT(refusal("1@c1:9093"), HasSubstr("has the id of a broker"));
  EXPECT_THAT(refusal("9001@c1:9093"), HasSubstr("know controller 9001 at k1:9093"));
  EXPECT_EQ(refusal("9001@k1:9093"), "");
  EXPECT_EQ(refusal("9002@c1:9093"), "");
  for (const char* bad : {"", "1@c1:9093", "c1:9093:BwAAAAAAAAAAAAAAAAAAAQ", "1@c1:9093:short"}) {
    EXPECT_FALSE(ParseKafkaVoters(bad, true).ok()) << bad;
  }
}

TEST_F(MoveTest, ACheckListsEveryObstacle) {
  request_.is_check = true;
  properties_ +=
      "create.topic.policy.class.name=com.example.Policy\nunclean.leader.election.enable=TRUE\n";
  WriteSegment(LogBytes()
                   .Add(FeatureLevelRecord{"metadata.version", 21},
                        FeatureLevelRecord{"next.version", 1}, KraftBroker(1))
                   .AddTopic("a.b", 10)
                   .AddTopic("a_b", 11)
                   .Add(ConfigRecord{kTopicResource, "a.b", "segment.bytes", "100"},
                        ConfigRecord{kTopicResource, "a.b", "colour", "red"},
                        ConfigRecord{kBrokerResource, "1", "min.insync.replicas", "2"},
                        ClientQuotaRecord{{{"ip", "example.com"}}, "connection_creation_rate", 1},
                        AccessControlEntryRecord{Id(50), 100, "/key", 3, "User:a", "*", 3, 3},
                        UserScramCredentialRecord{"bob", 1}, DelegationTokenRecord{.token_id = "t"})
                   .bytes);
  EXPECT_THAT(Import(),
              ::testing::UnorderedElementsAre(
                  HasSubstr("com.example.Policy"), HasSubstr("unclean.leader.election.enable=true"),
                  HasSubstr("kafka-features upgrade"), HasSubstr("next.version"),
                  HasSubstr("Topic 'a_b' collides"),
                  HasSubstr("--entity-name 'a.b' --delete-config 'segment.bytes'"),
                  HasSubstr("--delete-config 'colour'"), HasSubstr("Add --min-insync-replicas"),
                  HasSubstr("example.com"), HasSubstr("the ACL of 'User:a'"),
                  HasSubstr("credential of 'bob'"), HasSubstr("--drop-delegation-tokens")));
}

TEST_F(MoveTest, TheOperatorDecidesOnTokensAndTheMinimumIsr) {
  LogBytes log = LogBytes().Add(FeatureLevelRecord{"metadata.version", 25},
                                DelegationTokenRecord{.token_id = "t"});
  WriteSegment(log.bytes);
  request_.choices = {.min_insync_replicas = 3, .drops_delegation_tokens = true};
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_EQ(image().topics().default_min_insync_replicas, 3);
  EXPECT_THAT(notes(), Contains(HasSubstr("Delegation tokens are left out (1)")));
  request_.choices.min_insync_replicas = 0;
  EXPECT_THAT(Import(), IsEmpty());
  WriteSegment(log.Add(FeatureLevelRecord{"eligible.leader.replicas.version", 1}).bytes);
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("no cluster-wide min.insync.replicas")));
  WriteSegment(log.AddCluster().bytes);
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("is already '2'")));
}

TEST_F(MoveTest, EveryPropertyHasAnOutcomeAndNoSecretIsShown) {
  WriteSegment(RichLog().bytes);
  const std::string secured = properties_;
  properties_ +=
      "num.partitions : 6\r\nlog.dirs=/data\nmetric.reporters=a.B\n"
      "listener.name.controller.ssl.keystore.password=hunter2\nodd.secret=hunter2\n";
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_EQ(PropertyNamed("num.partitions").detail(), "set --kafka-default-partitions=6");
  EXPECT_EQ(PropertyNamed("listener.name.controller.ssl.keystore.password").outcome(),
            Property::OUTCOME_CARRIED_OVER);
  EXPECT_EQ(PropertyNamed("log.dirs").outcome(), Property::OUTCOME_IRRELEVANT);
  EXPECT_EQ(PropertyNamed("metric.reporters").outcome(), Property::OUTCOME_UNSUPPORTED);
  EXPECT_THAT(result_.report.DebugString(), ::testing::Not(HasSubstr("hunter2")));
  for (const auto& [line, obstacle] : std::map<std::string, std::string>{
           {"process.roles=broker", "cannot be a broker"},
           {"listener.security.protocol.map=CONTROLLER:PLAINTEXT", "only over TLS"},
           {"listener.security.protocol.map=controller:SASL_PLAINTEXT", "only over TLS"},
           {"listener.security.protocol.map=CONTROLLER:SASL_SSL", "mechanism 'GSSAPI'"},
           {"listener.name.controller.ssl.client.auth=none", "without a certificate"},
           {"listener.name.controller.principal.builder.class=a.B", "Java plug-in 'a.B'"},
           {"authorizer.class.name=", "has ACLs"},
           {"controller.quorum.voters=", "is not set"}}) {
    properties_ = secured + line;
    EXPECT_THAT(Import(), ElementsAre(HasSubstr(obstacle))) << line;
  }
}

// A replay that breaks an invariant ends the process, so each must be an obstacle first.
TEST_F(MoveTest, NoRecordWithAValidChecksumEndsTheProcess) {
  const std::string valid = RichLog().bytes;
  Random random(1);
  int accepted = 0;
  for (size_t at = 0; at < valid.size(); ++at) {
    std::string changed = valid;
    changed[at] = random.OneIn(1, 3) ? '\0' : static_cast<char>(random.Next());
    WriteSegment(fuzz::WithBatchChecksums(changed));
    accepted += Import().empty() ? 1 : 0;
  }
  EXPECT_GT(accepted, 100);
}

TEST_F(MoveTest, ATakeOverChecksTheControllerAndMovesOnlyTheLog) {
  WriteSegment(RichLog().bytes);
  ASSERT_THAT(Import(), IsEmpty());
  ServerConfig config;
  const auto refusal = [&] {
    return MessageOf(CheckTakeOver(backup_.head.kraft_source(), config));
  };
  config.node_id = 1;
  EXPECT_THAT(refusal(), HasSubstr("no Kafka listener"));
  config.kafka_listener = {"elsewhere", 9093};
  EXPECT_THAT(refusal(), HasSubstr("a broker has its id"));
  config.node_id = 9001;
  EXPECT_THAT(refusal(), HasSubstr("brokers know this id at c1:9093"));
  config.kafka_advertised = {"c1", 9093};
  EXPECT_THAT(refusal(), HasSubstr("--tls-directory"));
  config.security.tls_directory = "tls";
  EXPECT_THAT(refusal(), HasSubstr("--authorization=on"));
  config.security.authorization = AuthorizationMode::kOn;
  EXPECT_EQ(refusal(), "");

  const auto first = TakenOverImage(image(), 1).value();
  EXPECT_EQ(first->StateHash() - first->kafka().state_hash,
            image().StateHash() - image().kafka().state_hash);
  EXPECT_EQ(first->kafka().cluster->generation(), 1);
  EXPECT_GE(first->provenance().end_offset, image().provenance().end_offset + kOffsetsSkipped);
  EXPECT_GT(std::abs(first->provenance().end_offset -
                     TakenOverImage(image(), 2).value()->provenance().end_offset),
            1 << 20);

  // A recovery from the same log is ahead of that take-over, even after many elections.
  v1::MetadataRecord history;
  history.mutable_kafka_history()->set_is_recovered(true);
  MetadataDelta recovered(image());
  recovered.Replay(history, image().provenance().end_offset - 1);
  const auto second = TakenOverImage(*recovered.Apply(image().provenance()), 2).value();
  EXPECT_GT(second->provenance().last_epoch.value(),
            first->provenance().last_epoch.value() + 50'000);
}

}  // namespace
}  // namespace kvorum::kafka
