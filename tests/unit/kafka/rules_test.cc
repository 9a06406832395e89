// The metadata rules of a Kafka cluster, C1 to C6.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "server/commands/topics/kafka_topics.h"
#include "tests/unit/commands/metadata_world.h"
#include "tests/unit/kafka/kafka_requests.h"

namespace kvorum {
namespace {

using ::testing::HasSubstr;

class KafkaRulesTest : public ::testing::Test {
 protected:
  KafkaRulesTest() {
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
    world_.voters() = {KafkaController(9001)};
  }

  void EnableWithBrokers(const v1::EnableKafkaRequest& request = EnableKafka()) {
    ASSERT_TRUE(world_.Run(request).ok());
    for (const int32_t id : {1, 2, 3}) {
      ASSERT_TRUE(world_.Run(AsKafkaBroker(world_.Registration(id))).ok());
      world_.Unfence(id);
    }
  }
  std::string Refusal(const v1::EnableKafkaRequest& request = EnableKafka()) {
    return MessageOf(world_.Plan(request).status());
  }
  v1::ItemStatus SetLevel(const std::string& name, int32_t level) {
    v1::UpdateFeaturesRequest request;
    v1::UpdateFeaturesRequest::Item& item = *request.add_updates();
    item.set_name(name);
    item.set_level(level);
    item.set_upgrade_type(level < world_.image().features().LevelOf(name)
                              ? v1::FEATURE_UPGRADE_TYPE_SAFE_DOWNGRADE
                              : v1::FEATURE_UPGRADE_TYPE_UPGRADE);
    return world_.Run(request).value().results(0).status();
  }
  void DeleteTopic(const std::string& name) {
    v1::DeleteTopicsRequest request;
    request.add_topics()->set_name(name);
    ASSERT_THAT(world_.Run(request).value().results(0).status(), ItemIsOk());
  }

  World world_;
};

TEST_F(KafkaRulesTest, EnablingIsOneCommitAndCanBeRepeated) {
  const auto planned = world_.Plan(EnableKafka("4.1.2"));
  ASSERT_TRUE(planned.ok()) << planned.status();
  EXPECT_TRUE(planned->is_atomic);
  world_.Apply(planned->records);
  EXPECT_EQ(world_.image().features().LevelOf(kKafkaVersionFeature), 27);
  EXPECT_EQ(world_.image().features().LevelOf(kKafkaElrFeature), 1);
  EXPECT_EQ(world_.image().topics().default_min_insync_replicas, 2);
  EXPECT_EQ(world_.image().kafka().cluster->offset(), world_.next_offset().value() - 1);
  EXPECT_TRUE(world_.Plan(EnableKafka("4.1")).value().records.empty());
  EXPECT_THAT(Refusal(EnableKafka("4.2")), HasSubstr("already enabled with release 4.1"));
  EXPECT_THAT(Refusal(EnableKafka("4.1", 3)), HasSubstr("already enabled"));
}

TEST_F(KafkaRulesTest, EnablingChecksItsArgumentsAndTheVoters) {
  EXPECT_THAT(Refusal(EnableKafka("4.10")), HasSubstr("use one of 4.0, 4.1, 4.2"));
  EXPECT_THAT(Refusal(EnableKafka("4.1", 0)), HasSubstr("min.insync.replicas"));
  EXPECT_EQ(Refusal(EnableKafka("4.0", 0)), "");
  world_.voters().push_back({NodeId(9002), std::nullopt});
  EXPECT_THAT(Refusal(), HasSubstr("controller 9002 is unreachable"));
  world_.voters().back().levels = LevelRange();
  EXPECT_THAT(Refusal(), HasSubstr("controller 9002 has no Kafka listener"));
}

TEST_F(KafkaRulesTest, EnablingRefusesMetadataThatBrokersCannotUse) {
  world_.AddBrokers({1, 2});
  world_.AddTopic("own-minimum", {{1, 2}}, 2);
  world_.AddTopic("__cluster_metadata", {{1}});
  EXPECT_THAT(Refusal(), HasSubstr("broker 1 is not a broker of Kafka 4.0"));
  world_.Fence(1);
  world_.Fence(2);
  EXPECT_THAT(Refusal(), HasSubstr("topic"));
  DeleteTopic("own-minimum");
  EXPECT_THAT(Refusal(), HasSubstr("reserves the topic name"));
  DeleteTopic("__cluster_metadata");
  world_.voters().push_back(KafkaController(2));
  EXPECT_THAT(Refusal(), HasSubstr("broker 2 has the id of a controller"));
  world_.voters().pop_back();
  ASSERT_TRUE(world_.Run(EnableKafka()).ok());
  EXPECT_FALSE(MayUnfence(world_.image(), BrokerId(1)));
}

TEST_F(KafkaRulesTest, OnlyKafkaBrokersWithTheirOwnIdRegister) {
  EnableWithBrokers();
  EXPECT_THAT(world_.Plan(world_.Registration(4)), HasReason(ErrorReason::UNSUPPORTED_VERSION));
  EXPECT_THAT(world_.Plan(AsKafkaBroker(world_.Registration(9001))),
              HasReason(ErrorReason::INVALID_REGISTRATION));
  v1::RegisterBrokerRequest request = AsKafkaBroker(world_.Registration(4));
  request.add_log_dirs(std::string(16, 'a'));
  EXPECT_TRUE(world_.Plan(request).ok());
  request.mutable_endpoints(0)->set_security_protocol(4);
  EXPECT_THAT(world_.Plan(request), HasReason(ErrorReason::INVALID_REGISTRATION));
}

TEST_F(KafkaRulesTest, FeaturesStayWithinWhatBrokersCanLoad) {
  EnableWithBrokers(EnableKafka("4.0", 0));
  const auto refused = ItemHasReason(ErrorReason::INVALID_UPDATE_VERSION);
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, 0), refused);
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, 24), refused);
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, 34), refused);
  EXPECT_THAT(SetLevel(kKraftVersionFeature, 0), refused);
  EXPECT_THAT(SetLevel(kKraftVersionFeature, 1), ItemIsOk());
  EXPECT_THAT(SetLevel(kKraftVersionFeature, 2), refused);
  EXPECT_THAT(SetLevel(kKafkaElrFeature, 1), ItemIsOk());
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, 29), ItemIsOk());
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, 25), ItemIsOk());
}

TEST_F(KafkaRulesTest, AChangeOfKraftVersionMustEndItsTransaction) {
  EnableWithBrokers();
  v1::MetadataRecord with_static_quorum;
  *with_static_quorum.mutable_kafka_cluster() = *world_.image().kafka().cluster;
  with_static_quorum.mutable_kafka_cluster()->add_kraft_voters()->set_node_id(9001);
  world_.Apply({with_static_quorum});
  world_.voters()[0].profile = KafkaProfile{.directory_id = *Uuid::FromBytes("0123456789abcdef")};

  v1::CommitRequest request;
  auto& update = *request.add_operations()->mutable_update_features()->add_updates();
  update.set_name(kKraftVersionFeature);
  update.set_level(1);
  update.set_upgrade_type(v1::FEATURE_UPGRADE_TYPE_UPGRADE);
  ASSERT_EQ(world_.Plan(request).value().records.size(), 1U);
  auto& topic = *request.add_operations()->mutable_create_topics()->add_topics();
  topic.set_name("t");
  topic.set_partition_count(1);
  topic.set_replication_factor(3);
  EXPECT_THAT(world_.Plan(request), HasReason(ErrorReason::INVALID_REQUEST));
  request.mutable_operations()->SwapElements(0, 1);
  EXPECT_TRUE(world_.Plan(request).ok());
}

TEST_F(KafkaRulesTest, ALevelThatChangedTheRecordsIsNeverUndone) {
  EnableWithBrokers();
  const auto refused = ItemHasReason(ErrorReason::INVALID_UPDATE_VERSION);
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, 31), ItemIsOk());
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, 29), refused);
  EXPECT_THAT(SetLevel(kKafkaVersionFeature, 30), ItemIsOk());
  for (const int32_t level : {32, 33}) {
    EXPECT_THAT(SetLevel(kKafkaVersionFeature, level), ItemIsOk());
    EXPECT_THAT(SetLevel(kKafkaVersionFeature, level - 1), refused);
  }
  EXPECT_THAT(SetLevel("share.version", 2), ItemIsOk());
}

TEST_F(KafkaRulesTest, ATopicsMinimumIsAConfigThatIsRemovedBeforeTheTopic) {
  EnableWithBrokers();
  world_.AddTopic("orders", {{1, 2, 3}}, 3);
  EXPECT_EQ(world_.topic("orders").own_min_insync_replicas, 1);
  EXPECT_EQ(world_.topic("orders").configured_min_insync_replicas, 3);
  DeleteTopic("orders");
  EXPECT_EQ(world_.log().rbegin()[1].second.remove_config().name(), "min.insync.replicas");
  EXPECT_TRUE(world_.log().back().second.has_remove_topic());
}

TEST_F(KafkaRulesTest, TopicNamesAndIdsSuitKafkasTools) {
  EnableWithBrokers();
  v1::CreateTopicsRequest request;
  request.add_topics()->set_name("__cluster_metadata");
  for (int i = 0; i < 500; ++i) {  // one id in 64 would begin with a dash
    request.add_topics()->set_name("t" + std::to_string(i));
  }
  EXPECT_THAT(world_.Run(request).value().results(0).status(),
              ItemHasReason(ErrorReason::INVALID_REQUEST));
  ASSERT_EQ(world_.image().topics().by_id.size(), 500U);
  for (const auto& [id, topic] : world_.image().topics().by_id) {
    const auto first = static_cast<uint8_t>(id.bytes()[0]);
    EXPECT_TRUE(first < 0xf8 || first > 0xfb) << id;
  }
}

TEST_F(KafkaRulesTest, OtherClustersWriteNoFieldsOfKafka) {
  v1::RegisterBrokerRequest request = world_.Registration(3);
  request.mutable_endpoints(0)->set_security_protocol(1);
  ASSERT_TRUE(world_.Run(request).ok());
  world_.AddBrokers({1, 2});
  world_.AddTopic("orders", {{1, 2}});
  world_.Fence(1);
  for (const auto& [offset, record] : world_.log()) {
    EXPECT_THAT(record.ShortDebugString(),
                ::testing::Not(::testing::ContainsRegex(
                    "security_protocol|directories|leader_epoch_raised|unchanged_fields")));
  }
}

TEST_F(KafkaRulesTest, TopicDeletionCanBeDisabled) {
  v1::DeleteTopicsRequest request;
  request.add_topics()->set_name("orders");
  CommandContext context = world_.context();
  context.policy.allows_topic_deletion = false;
  EXPECT_THAT(Execute(context, request), HasReason(ErrorReason::TOPIC_DELETION_DISABLED));
}

TEST_F(KafkaRulesTest, AVoterKeepsItsAddressUntilItReportsAnother) {
  world_.voters().push_back(KafkaController(9002));
  ASSERT_TRUE(world_.Run(EnableKafka()).ok());
  const auto update = [this] { return UpdateKafkaQuorum(world_.image().kafka(), world_.voters()); };
  world_.Apply({update().value()});
  world_.voters().back() = {NodeId(9002), std::nullopt};
  EXPECT_FALSE(update().has_value());
  world_.voters().back() = KafkaController(9002, 1234);
  EXPECT_EQ(update().value().kafka_quorum().voters(1).port(), 1234U);
  world_.voters().back().kafka.reset();
  EXPECT_EQ(update().value().kafka_quorum().voters_size(), 1);
}

}  // namespace
}  // namespace kvorum
