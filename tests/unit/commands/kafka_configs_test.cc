// Tests the rules for configs, quotas and credentials in a Kafka cluster. tests/kafka/codec
// compares the same rules with Kafka's own code.

#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/metadata/configs/config_key_tables.h"
#include "server/metadata/kafka_features.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

class KafkaConfigsTest : public testing::Test {
 protected:
  using Settings = std::vector<std::pair<std::string, std::string>>;
  using Case = std::tuple<v1::ConfigResourceType, std::string, std::string>;

  static constexpr auto kOfTopic = v1::CONFIG_RESOURCE_TYPE_TOPIC;
  static constexpr auto kOfBroker = v1::CONFIG_RESOURCE_TYPE_BROKER;
  static constexpr auto kOfGroup = v1::CONFIG_RESOURCE_TYPE_GROUP;
  static constexpr auto kOfMetrics = v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS;
  static constexpr char kThrottled[] = "leader.replication.throttled.replicas";

  void SetUp() override {
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
    world_.AddBrokers({1});
    world_.AddTopic("t", {{1}});
    world_.Fence(1);
  }

  absl::Status Enable(const std::string& release = "4.0") {
    v1::EnableKafkaRequest request;
    request.set_release(release);
    request.set_min_insync_replicas(2);
    return world_.Run(request).status();
  }

  v1::ItemStatus Change(v1::ConfigOperation kind, v1::ConfigResourceType type,
                        const std::string& resource, const Settings& settings,
                        bool replace = false) {
    v1::AlterConfigsRequest request;
    v1::AlterConfigsRequest::Item& item = *request.add_resources();
    item.mutable_resource()->set_type(type);
    item.mutable_resource()->set_name(resource);
    item.set_replace(replace);
    for (const auto& [name, value] : settings) {
      v1::AlterConfigsRequest::Operation& operation = *item.add_operations();
      operation.set_operation(kind);
      operation.set_name(name);
      operation.set_value(value);
    }
    CommandContext context = world_.context();
    context.policy = policy_;
    const auto result = Execute(context, request);
    world_.Apply(result->records);
    return result->response.results(0).status();
  }
  v1::ItemStatus Set(v1::ConfigResourceType type, const std::string& resource,
                     const Settings& settings) {
    return Change(v1::CONFIG_OPERATION_SET, type, resource, settings);
  }
  v1::ItemStatus Set(const Case& config) {
    const auto& [type, name, value] = config;
    return Set(type, type == kOfBroker ? "" : "t", {{name, value}});
  }
  v1::ItemStatus Delete(v1::ConfigResourceType type, const std::string& resource,
                        const std::string& name) {
    return Change(v1::CONFIG_OPERATION_DELETE, type, resource, {{name, ""}});
  }
  v1::ItemStatus Replace(v1::ConfigResourceType type, const std::string& resource,
                         const Settings& settings) {
    return Change(v1::CONFIG_OPERATION_SET, type, resource, settings, /*replace=*/true);
  }

  Settings Stored(v1::ConfigResourceType type, const std::string& resource) const {
    Settings settings;
    for (const auto& [key, record] : world_.image().configs().configs) {
      if (key.type == type && key.resource == resource) {
        settings.emplace_back(
            key.name, record->has_secret() ? "secret " + record->secret() : record->value());
      }
    }
    return settings;
  }

  v1::ItemStatus SetQuota(v1::QuotaEntityType type, const std::string& name, const std::string& key,
                          bool remove = false) {
    v1::AlterClientQuotasRequest request;
    auto& item = *request.add_entities();
    item.add_entity()->set_type(type);
    item.mutable_entity(0)->set_name(name);
    item.add_operations()->set_key(key);
    if (!remove) {
      item.mutable_operations(0)->set_value(5);
    }
    return world_.Run(request)->results(0).status();
  }

  v1::ItemStatus SetCredential(const std::string& user, const std::string& salt,
                               bool both_mechanisms = false) {
    v1::AlterUserScramCredentialsRequest request;
    for (size_t bytes = 32; bytes <= (both_mechanisms ? 64 : 32); bytes += 32) {
      auto& upsertion = *request.add_upsertions();
      upsertion.set_user(user);
      upsertion.set_mechanism(bytes == 32 ? v1::SCRAM_MECHANISM_SHA_256
                                          : v1::SCRAM_MECHANISM_SHA_512);
      upsertion.set_iterations(4'096);
      upsertion.set_salt(salt);
      upsertion.set_stored_key(std::string(bytes, 's'));
      upsertion.set_server_key(std::string(bytes, 'v'));
    }
    return world_.Run(request)->results(0).status();
  }

  static auto IsInvalidConfig() { return ItemHasReason(ErrorReason::INVALID_CONFIG); }
  static auto IsInvalidRequest() { return ItemHasReason(ErrorReason::INVALID_REQUEST); }

  World world_;
  CommandPolicy policy_;
};

TEST_F(KafkaConfigsTest, ValuesThatBrokersRejectPreventEnablingAndAreRefusedAfterwards) {
  const std::vector<Case> cases = {
      {kOfTopic, "compression.gzip.level", "0"},
      {kOfTopic, "segment.bytes", "1048575"},
      {kOfTopic, "remote.storage.enable", "true"},
      {kOfTopic, kThrottled, "99999999999:1"},
      {kOfBroker, "log.segment.bytes", "1000"},
      {kOfBroker, "log.retention.ms", "0"},
      {kOfBroker, "max.connections.per.ip.overrides", "host"},
      {kOfBroker, "max.connections.per.ip", "0"},
      {kOfBroker, "log.cleaner.threads", "128"},
      {kOfBroker, "cordoned.log.dirs", "*"},
      {kOfBroker, "replica.alter.log.dirs.io.max.bytes.per.second", "hunter2"},
      {kOfBroker, "ssl.key.password", "hunter2"},
      {kOfBroker, "listener.name.a.ssl.key.password", "hunter2"},
      {kOfGroup, "consumer.session.timeout.ms", "44999"},
      {kOfGroup, "streams.num.standby.replicas", "3"},
      {kOfMetrics, "match", "client_id=("}};
  for (const Case& config : cases) {
    const auto& [type, name, value] = config;
    ASSERT_THAT(Set(config), ItemIsOk()) << name;
    const absl::Status status = Enable();
    ASSERT_THAT(status, HasReason(ErrorReason::INVALID_REQUEST)) << name;
    EXPECT_THAT(std::string(status.message()), testing::HasSubstr(name));
    EXPECT_THAT(std::string(status.message()), testing::Not(testing::HasSubstr("hunter2")));
    ASSERT_THAT(Delete(type, type == kOfBroker ? "" : "t", name), ItemIsOk());
  }
  ASSERT_TRUE(Enable().ok());
  for (const Case& config : cases) {
    EXPECT_THAT(Set(config), IsInvalidConfig()) << std::get<1>(config);
  }
  v1::CreateTopicsRequest request;
  request.add_topics()->set_name("new");
  request.mutable_topics(0)->add_configs()->set_name("segment.bytes");
  request.mutable_topics(0)->mutable_configs(0)->set_value("1000");
  world_.Unfence(1);
  EXPECT_THAT(world_.Run(request)->results(0).status(), IsInvalidConfig());
}

TEST_F(KafkaConfigsTest, AcceptsWhatKraftAccepts) {
  ASSERT_TRUE(Enable().ok());
  for (const Case& config :
       std::vector<Case>{{kOfTopic, "retention.bytes", "-2"},
                         {kOfTopic, "internal.segment.bytes", "1024"},
                         {kOfTopic, "compression.type", " zstd\n"},
                         {kOfTopic, kThrottled, "0:1,"},
                         {kOfBroker, "listener.name.a.max.connections", "5"},
                         {kOfGroup, "share.auto.offset.reset", "by_duration:PT1H"},
                         {kOfMetrics, "match", "client_id = (a|b)[0-9]+"}}) {
    EXPECT_THAT(Set(config), ItemIsOk()) << std::get<1>(config);
  }
  EXPECT_THAT(Delete(kOfTopic, "t", "colour"), ItemIsOk());
  EXPECT_THAT(Set(kOfTopic, "t", {}), ItemIsOk());
  EXPECT_THAT(Set(kOfGroup, std::string(300, 'g'), {{"share.delivery.count.limit", "5"}}),
              ItemIsOk());
}

// Brokers do not trim the items of this list, and fail on " 1".
TEST_F(KafkaConfigsTest, ListsAreStoredWithoutSpaces) {
  ASSERT_TRUE(Enable().ok());
  ASSERT_THAT(Set({kOfTopic, kThrottled, "0:1, 1:2,"}), ItemIsOk());
  ASSERT_THAT(Change(v1::CONFIG_OPERATION_APPEND, kOfTopic, "t", {{kThrottled, " 2:3"}}),
              ItemIsOk());
  EXPECT_EQ(Stored(kOfTopic, "t"), (Settings{{kThrottled, "0:1,1:2,2:3"}}));
  EXPECT_THAT(Set({kOfTopic, kThrottled, ",0:1"}), IsInvalidConfig());
  EXPECT_THAT(Set({kOfTopic, kThrottled, "*,"}), IsInvalidConfig());
}

TEST_F(KafkaConfigsTest, ErrorsAreThoseOfKraft) {
  ASSERT_TRUE(Enable().ok());
  EXPECT_THAT(Set({kOfMetrics, "colour", "blue"}), IsInvalidRequest());
  EXPECT_THAT(Set({kOfMetrics, "interval.ms", "99"}), IsInvalidRequest());
  EXPECT_THAT(Set({kOfMetrics, "interval.ms", "x"}), IsInvalidConfig());
  EXPECT_THAT(Set(kOfTopic, "", {}), IsInvalidRequest());
  EXPECT_THAT(Set(kOfTopic, "a b", {}), ItemHasReason(ErrorReason::INVALID_TOPIC_EXCEPTION));
  EXPECT_THAT(Set(kOfTopic, "missing", {{"colour", "blue"}}), IsInvalidConfig());
  EXPECT_THAT(Set(kOfTopic, "missing", {{"retention.ms", "1"}}),
              ItemHasReason(ErrorReason::UNKNOWN_TOPIC_OR_PARTITION));
}

TEST_F(KafkaConfigsTest, AppendsToListsOfBrokersAndKeepsSecretsSecret) {
  ASSERT_THAT(Set(kOfBroker, "1", {{"config.providers", "a"}}), ItemIsOk());
  ASSERT_TRUE(Enable().ok());
  ASSERT_THAT(Change(v1::CONFIG_OPERATION_APPEND, kOfBroker, "1",
                     {{"config.providers", "b"}, {"metric.reporters", "R"}}),
              ItemIsOk());
  EXPECT_EQ(Stored(kOfBroker, "1"),
            (Settings{{"config.providers", "secret a,b"},
                      {"metric.reporters", "org.apache.kafka.common.metrics.JmxReporter,R"}}));
  v1::DescribeConfigsRequest request;
  request.add_resources()->mutable_resource()->set_type(kOfBroker);
  request.mutable_resources(0)->mutable_resource()->set_name("1");
  const std::string described = world_.Read(request)->DebugString();
  EXPECT_THAT(described, testing::HasSubstr("JmxReporter,R"));
  EXPECT_THAT(described, testing::HasSubstr(R"(hidden_names: "config.providers")"));
  EXPECT_THAT(described, testing::Not(testing::HasSubstr("a,b")));
}

TEST_F(KafkaConfigsTest, ReplaceDeletesUnnamedConfigsInEveryCluster) {
  ASSERT_THAT(
      Set(kOfBroker, "1", {{"a.password", "x"}, {"log.roll.ms", "1"}, {"num.io.threads", "2"}}),
      ItemIsOk());
  ASSERT_THAT(Set(kOfBroker, "", {{"log.roll.ms", "3"}}), ItemIsOk());
  EXPECT_THAT(Replace(kOfBroker, "1", {{"log.roll.ms", "x"}}), IsInvalidConfig());
  EXPECT_EQ(Stored(kOfBroker, "1").size(), 3u);
  EXPECT_THAT(Replace(kOfBroker, "1", {{"log.roll.ms", "1"}}), ItemIsOk());
  EXPECT_EQ(Stored(kOfBroker, "1"), (Settings{{"log.roll.ms", "1"}}));
  EXPECT_THAT(Replace(kOfBroker, "", {}), ItemIsOk());
  EXPECT_EQ(world_.image().configs().configs.size(), 1u);
}

TEST_F(KafkaConfigsTest, ADeletionMustNotLeaveAContradiction) {
  ASSERT_TRUE(Enable().ok());
  ASSERT_THAT(Set({kOfBroker, "log.cleaner.max.compaction.lag.ms", "5"}), ItemIsOk());
  ASSERT_THAT(Set(kOfTopic, "t", {{"min.compaction.lag.ms", "9"}, {"max.compaction.lag.ms", "9"}}),
              ItemIsOk());
  EXPECT_THAT(Delete(kOfTopic, "t", "max.compaction.lag.ms"), IsInvalidConfig());
}

TEST_F(KafkaConfigsTest, TieringNeedsTheSettingAndEndsOnlyWithDeletion) {
  ASSERT_TRUE(Enable().ok());
  policy_.has_remote_storage = true;
  ASSERT_THAT(Set({kOfTopic, "remote.storage.enable", "true"}), ItemIsOk());
  EXPECT_THAT(Set({kOfTopic, "remote.storage.enable", "false"}), IsInvalidConfig());
  EXPECT_THAT(Replace(kOfTopic, "t", {}), IsInvalidConfig());
  EXPECT_THAT(Replace(kOfTopic, "t", {{"remote.log.delete.on.disable", "true"}}), ItemIsOk());
}

TEST_F(KafkaConfigsTest, TheClusterWideMinimumIsrStaysWhileElrIsOn) {
  ASSERT_TRUE(Enable("4.1").ok());
  EXPECT_THAT(Delete(kOfBroker, "", kMinInsyncReplicas), IsInvalidConfig());
  EXPECT_THAT(Replace(kOfBroker, "", {}), IsInvalidConfig());
  EXPECT_THAT(Delete(kOfBroker, "1", kMinInsyncReplicas), IsInvalidConfig());
  EXPECT_THAT(Replace(kOfBroker, "", {{kMinInsyncReplicas, "3"}}), ItemIsOk());
  v1::MetadataRecord off;
  off.mutable_feature_level()->set_name(kKafkaElrFeature);
  world_.Apply({off});
  EXPECT_THAT(Delete(kOfBroker, "", kMinInsyncReplicas), ItemIsOk());
}

TEST_F(KafkaConfigsTest, QuotasFollowKraftExceptForHostNames) {
  constexpr char kRate[] = "connection_creation_rate";
  EXPECT_THAT(SetQuota(v1::QUOTA_ENTITY_TYPE_IP, "localhost", kRate), IsInvalidRequest());
  ASSERT_TRUE(Enable().ok());
  EXPECT_THAT(SetQuota(v1::QUOTA_ENTITY_TYPE_IP, "localhost", kRate), ItemIsOk());
  EXPECT_THAT(SetQuota(v1::QUOTA_ENTITY_TYPE_IP, "example.invalid", kRate), IsInvalidRequest());
  EXPECT_THAT(SetQuota(v1::QUOTA_ENTITY_TYPE_USER, std::string(300, 'u'), "request_percentage"),
              ItemIsOk());
  EXPECT_THAT(SetQuota(v1::QUOTA_ENTITY_TYPE_USER, "u", "colour", /*remove=*/true), ItemIsOk());
  EXPECT_THAT(SetQuota(v1::QUOTA_ENTITY_TYPE_USER, "", "request_percentage"), IsInvalidRequest());
}

TEST_F(KafkaConfigsTest, CredentialsFollowKraft) {
  EXPECT_THAT(SetCredential("u", "saltsalt", /*both_mechanisms=*/true), ItemIsOk());
  ASSERT_TRUE(Enable().ok());
  EXPECT_THAT(SetCredential("u", "saltsalt", /*both_mechanisms=*/true),
              ItemHasReason(ErrorReason::DUPLICATE_RESOURCE));
  EXPECT_THAT(SetCredential(std::string(300, 'u'), "salt"), ItemIsOk());
  EXPECT_THAT(SetCredential("u", ""), ItemHasReason(ErrorReason::UNACCEPTABLE_CREDENTIAL));
  EXPECT_THAT(SetCredential("", "salt"), ItemHasReason(ErrorReason::UNACCEPTABLE_CREDENTIAL));
}

TEST_F(KafkaConfigsTest, UnlistedKeysCanBeFound) {
  for (const auto keys :
       {InternalTopicConfigKeys(), InternalGroupConfigKeys(), KafkaBrokerConfigKeys()}) {
    for (const ConfigKeyInfo& key : keys) {
      EXPECT_EQ(FindInKeyTable(keys, key.name), &key) << key.name;
    }
  }
}

}  // namespace
}  // namespace kvorum
