// Checks that the import stops only where the operator can act, and that its advice is complete.

#include "tests/unit/kafka/kraft_files/kraft_fixture.h"

namespace kvorum::kafka {
namespace {

using ImportObstacleTest = KraftFixture;

TEST_F(ImportObstacleTest, AnOldFeatureIsRaisedAlone) {
  WriteSegment(LogBytes().AddCluster().Add(FeatureLevelRecord{"metadata.version", 21}).bytes);
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("upgrade --feature metadata.version=25`")));
}

TEST_F(ImportObstacleTest, RecordsThatKraftCannotChangeAreLeftOut) {
  LogBytes log = LogBytes().AddCluster().Add(
      ConfigRecord{kBrokerResource, "6", "log.cleaner.threads", "0"},
      ConfigRecord{kBrokerResource, "6", "num.io.threads", "4"},
      ClientQuotaRecord{{{"user", "alice"}, {"client-id", ""}}, "producer_byte_rate", 9});
  WriteSegment(log.bytes);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(notes(), ElementsAre(AllOf(HasSubstr("log.cleaner.threads"), HasSubstr("Broker '6'")),
                                   HasSubstr("has an empty name")));
  EXPECT_NE(image().configs().Find({v1::CONFIG_RESOURCE_TYPE_BROKER, "6", "num.io.threads"}),
            nullptr);
  WriteSegment(log.Add(KraftBroker(6)).bytes);
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("--delete-config 'log.cleaner.threads'")));
}

TEST_F(ImportObstacleTest, ConfigsAreValidatedWithTheValuesInTheFile) {
  WriteSegment(LogBytes()
                   .AddCluster()
                   .AddTopic("t", 10)
                   .Add(ConfigRecord{kTopicResource, "t", "remote.storage.enable", "true"},
                        ConfigRecord{kTopicResource, "t", "local.retention.ms", "1209600000"},
                        ConfigRecord{kGroupResource, "g", "consumer.session.timeout.ms", "4000"},
                        ConfigRecord{kGroupResource, "h", "streams.num.standby.replicas", "5"})
                   .bytes);
  properties_ += "remote.log.storage.system.enable=true\n";
  EXPECT_EQ(Import().size(), 3);
  properties_ +=
      "log.retention.hours=720\ngroup.streams.max.standby.replicas=5\n"
      "group.consumer.min.session.timeout.ms=4000\n";
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("must exceed the heartbeat interval")));
  properties_ += "group.consumer.heartbeat.interval.ms=1000\n";
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_EQ(image().configs().configs.size(), 5) << "no value of the file is stored";
}

TEST_F(ImportObstacleTest, AClusterIdInPlainBase64IsKept) {
  WriteSegment(LogBytes().AddCluster().bytes);
  const std::string meta = Directory() + "/meta.properties";
  scratch_.Write(meta, "version=1\nnode.id=9001\ncluster.id=a+b/c\\=\\=");
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_EQ(backup_.head.cluster_id(), "a+b/c==");
  scratch_.Write(meta, "version=1\nnode.id=9001\ncluster.id=a b");
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("The cluster id 'a b'")));
}

TEST_F(ImportObstacleTest, TheReportNamesWhatASecuredControllerNeeds) {
  WriteSegment(LogBytes().AddCluster().bytes);
  properties_ += kSecuredProperties;
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(notes(),
              Contains(AllOf(HasSubstr("--super-users"), HasSubstr("--controller-principal"))));
  properties_ +=
      "listener.security.protocol.map=CONTROLLER:SASL_SSL\nsasl.enabled.mechanisms=PLAIN\n";
  EXPECT_THAT(Import(), IsEmpty()) << "Kafka ignores the general ssl.client.auth here";
  properties_ += "listener.name.controller.ssl.client.auth=required\n";
  EXPECT_THAT(Import(), ElementsAre(HasSubstr("both a certificate and a password")));
}

TEST_F(ImportObstacleTest, OnlyAStaticQuorumGetsTheNoteOnTheBrokersListenerName) {
  LogBytes log = LogBytes().AddCluster();
  WriteSegment(log.bytes);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(result_.report.notes(),
              ElementsAre(HasSubstr("broker's controller.listener.names must be CONTROLLER")));
  WriteSegment(log.Add(VotersRecord{.voters = {{9001, Id(1), {{"CONTROLLER", "d1", 1}}}}}).bytes);
  ASSERT_THAT(Import(), IsEmpty());
  EXPECT_THAT(result_.report.notes(), IsEmpty());
}

TEST_F(ImportObstacleTest, CombinedNodesAreImportedWithTheLinesThatChange) {
  WriteSegment(LogBytes().AddCluster().bytes, 0, 1);
  properties_ += "controller.quorum.voters=1@c1:9093\n";
  EXPECT_THAT(Import({1}), ElementsAre(HasSubstr("both a broker and a controller")));
  properties_ +=
      "process.roles=broker, controller\nnode.id=1\nlisteners=IN://:9092,controller://:9093\n"
      "advertised.listeners=IN://c1:9092\n";
  ASSERT_THAT(Import({1}), IsEmpty());
  EXPECT_THAT(
      notes(),
      ElementsAre(HasSubstr("Stop every node"), "In the broker's file, set process.roles=broker",
                  "In the broker's file, set listeners=IN://:9092",
                  "In the broker's file, remove controller.quorum.voters",
                  "In the broker's file, set controller.quorum.bootstrap.servers=c1:9093",
                  "In Kvorum's file, set node-id = 9001",
                  "In Kvorum's file, set kafka-listener = \"0.0.0.0:9093\"",
                  "In Kvorum's file, set kafka-advertised = \"c1:9093\""));
}

}  // namespace
}  // namespace kvorum::kafka
