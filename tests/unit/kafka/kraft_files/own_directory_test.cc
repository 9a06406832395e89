#include "server/kafka/kraft_files/take_over.h"
#include "tests/unit/kafka/kraft_files/kraft_fixture.h"

namespace kvorum::kafka {
namespace {

class OwnDirectoryTest : public KraftFixture {
 protected:
  // Returns the obstacles. The lines in `unchecked` bypass the loader, which would open key stores.
  std::vector<std::string> ImportOwn(const std::string& unchecked = "") {
    const std::string path = scratch_.path() + "/controller.properties";
    scratch_.Write(path, fmt::format("node.id=9001\nlisteners=CONTROLLER://:1\nlog.dirs={}\n{}",
                                     Directory(), properties_));
    std::error_code is_not_empty;  // Kafka 4.0 formats a static quorum without this directory
    std::filesystem::remove(Directory() + "/__cluster_metadata-0", is_not_empty);
    ControllerFile file = LoadControllerFile(path, {}).value();
    file.properties.merge(ParseProperties(unchecked));
    result_ = ImportOwnDirectory(file, request_.is_check, 1);
    return Obstacles();
  }
  const std::string* ClusterConfig(std::string_view name) const {
    return image().configs().Find({v1::CONFIG_RESOURCE_TYPE_BROKER, "", name});
  }

  static LogBytes Proposal() {
    const Bytes key{std::string(32, 'k')};
    return LogBytes()
        .Add(SnapshotHeaderRecord())
        .Add(FeatureLevelRecord{"metadata.version", 25},
             FeatureLevelRecord{"eligible.leader.replicas.version", 1},
             UserScramCredentialRecord{"alice", 1, {"salt"}, key, key, 4096});
  }
  const VotersRecord voters_{.voters = {{9001, Id(1), {{"CONTROLLER", "d1", 1}}},
                                        {9002, Id(2), {{"CONTROLLER", "d2", 2}}}}};
};

TEST_F(OwnDirectoryTest, NeedsNoMajorityNoChoiceAndNoTls) {
  properties_ += "controller.quorum.voters=9001@c1:1,9002@c2:1,9003@c3:1\nmin.insync.replicas=2\n";
  WriteSegment(LogBytes{0, 4}
                   .Add(FeatureLevelRecord{"metadata.version", 25},
                        AccessControlEntryRecord{Id(50), 2, "t", 3, "User:alice", "*", 3, 3})
                   .bytes);
  ASSERT_THAT(ImportOwn("listener.security.protocol.map=CONTROLLER:SASL_PLAINTEXT"), IsEmpty());
  EXPECT_EQ(result_.end, (OffsetAndEpoch{Offset(2), Epoch(4)}));
  EXPECT_EQ(result_.voters.size(), 3);
  EXPECT_FALSE(result_.is_dynamic_quorum);
  EXPECT_EQ(image().acls().by_id.size(), 1);
  EXPECT_EQ(ClusterConfig("min.insync.replicas"), nullptr) << "it would override the brokers";
  request_.is_check = true;
  EXPECT_THAT(ImportOwn("authorizer.class.name=org.apache.kafka.metadata.authorizer."
                        "StandardAuthorizer"),
              IsEmpty());
}

TEST_F(OwnDirectoryTest, ADirectoryFormattedByKafka40YieldsItsBootstrapRecords) {
  properties_ += "min.insync.replicas=2\n";
  EXPECT_THAT(ImportOwn(), ElementsAre(HasSubstr("bootstrap.checkpoint")));
  scratch_.Write(Directory() + "/bootstrap.checkpoint",
                 Proposal().Add(SnapshotFooterRecord()).bytes);
  ASSERT_THAT(ImportOwn(), IsEmpty());
  EXPECT_EQ(result_.end, (OffsetAndEpoch{Offset(0), Epoch(0)}));
  EXPECT_EQ(image().credentials().credentials.size(), 1);
  EXPECT_THAT(ClusterConfig("min.insync.replicas"), ::testing::Pointee(std::string("2")));
  EXPECT_TRUE(TakenOverImage(image(), 1).ok());

  // The first leader stopped before it had appended them.
  WriteSegment(LogBytes().Add(KraftVersionRecord{0, 1}, voters_).bytes);
  ASSERT_THAT(ImportOwn(), IsEmpty());
  EXPECT_EQ(result_.end, (OffsetAndEpoch{Offset(2), Epoch(1)}));
  EXPECT_EQ(image().credentials().credentials.size(), 1);
}

TEST_F(OwnDirectoryTest, ADirectoryFormattedByKafka44YieldsItsFirstSnapshot) {
  WriteFile(SnapshotFileName({Offset(0), Epoch(0)}),
            Proposal().Add(KraftVersionRecord{0, 1}, voters_).Add(SnapshotFooterRecord()).bytes);
  ASSERT_THAT(ImportOwn(), IsEmpty());
  EXPECT_TRUE(result_.is_dynamic_quorum);
  ASSERT_EQ(result_.voters.size(), 2);
  EXPECT_EQ(result_.voters[1].directory_id(), Id(2).ToBytes());
  EXPECT_EQ(image().credentials().credentials.size(), 1);

  WriteSegment(LogBytes().AddCluster().bytes);
  ASSERT_THAT(ImportOwn(), IsEmpty());
  EXPECT_EQ(image().credentials().credentials.size(), 0) << "another leader's proposal won";
}

TEST_F(OwnDirectoryTest, ANewerKafkasFormatPreventsOnlyTheFounding) {
  for (const FeatureLevelRecord& newer :
       {FeatureLevelRecord{"metadata.version", 99}, FeatureLevelRecord{"next.version", 1}}) {
    WriteFile(SnapshotFileName({Offset(0), Epoch(0)}), Proposal()
                                                           .Add(newer)
                                                           .Add(KraftVersionRecord{0, 1}, voters_)
                                                           .Add(SnapshotFooterRecord())
                                                           .bytes);
    EXPECT_THAT(ImportOwn(), IsEmpty());
    EXPECT_THAT(result_.founding_obstacle, HasSubstr(newer.name));
    EXPECT_THAT(result_.backup, IsEmpty());
    EXPECT_EQ(result_.voters.size(), 2);
  }
  WriteSegment(LogBytes().Add(FeatureLevelRecord{"metadata.version", 99}).bytes);
  EXPECT_THAT(ImportOwn(), ElementsAre(HasSubstr("does not support level 99")));
}

TEST_F(OwnDirectoryTest, RefusesTheDirectoryOfAnotherNodeOrOfNone) {
  WriteSegment(LogBytes().AddCluster().bytes);
  properties_ += "node.id=9002\n";
  EXPECT_THAT(ImportOwn(), ElementsAre(HasSubstr("belongs to node 9001, but node.id is 9002")));
  properties_ += "metadata.log.dir=/missing\n";
  EXPECT_THAT(ImportOwn(), ElementsAre(HasSubstr("/missing/meta.properties")));
}

}  // namespace
}  // namespace kvorum::kafka
