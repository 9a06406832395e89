// Tests the validation of configs, singly and in combination, and their stored form (metadata rule
// S1).

#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/commands/partitions/topic_settings.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

using Values = std::vector<std::pair<std::string, std::string>>;

class ConfigValuesTest : public testing::Test {
 protected:
  static constexpr auto kTopic = v1::CONFIG_RESOURCE_TYPE_TOPIC;
  static constexpr auto kBroker = v1::CONFIG_RESOURCE_TYPE_BROKER;
  static constexpr auto kGroup = v1::CONFIG_RESOURCE_TYPE_GROUP;
  static constexpr auto kClientMetrics = v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS;

  void SetUp() override {
    world_.AddBrokers({1});
    world_.AddTopic("t", {{1}});
  }

  v1::ItemStatus Do(v1::ConfigOperation operation, v1::ConfigResourceType type,
                    const std::string& resource, const Values& values) {
    v1::AlterConfigsRequest request;
    v1::AlterConfigsRequest::Item& item = *request.add_resources();
    item.mutable_resource()->set_type(type);
    item.mutable_resource()->set_name(resource);
    for (const auto& [name, value] : values) {
      v1::AlterConfigsRequest::Operation& added = *item.add_operations();
      added.set_operation(operation);
      added.set_name(name);
      added.set_value(value);
    }
    return world_.Run(request)->results(0).status();
  }
  v1::ItemStatus Set(v1::ConfigResourceType type, const std::string& resource,
                     const Values& values) {
    return Do(v1::CONFIG_OPERATION_SET, type, resource, values);
  }
  // Stores a config without validation, as a less strict earlier release could have.
  void Store(const std::string& name, const std::string& value) {
    v1::MetadataRecord record;
    record.mutable_config()->set_resource_type(kTopic);
    record.mutable_config()->set_resource_name("t");
    record.mutable_config()->set_name(name);
    record.mutable_config()->set_value(value);
    world_.Apply({record});
  }
  std::string ValueOf(const std::string& name) const {
    const std::string* value = world_.image().configs().Find({kTopic, "t", name});
    return value == nullptr ? "(none)" : *value;
  }

  World world_;
};

TEST_F(ConfigValuesTest, BooleansAndNumbersAreTakenAsKafkaParsesThemAndKeptInOneForm) {
  ASSERT_THAT(Set(kTopic, "t",
                  {{"preallocate", "TRUE"},
                   {"unclean.leader.election.enable", " True "},
                   {"retention.ms", " +7 "},
                   {"remote.log.copy.disable", "true"},
                   {"remote.log.delete.on.disable", "False"}}),
              ItemIsOk());
  EXPECT_EQ(ValueOf("preallocate"), "true");
  EXPECT_EQ(ValueOf("retention.ms"), "7");
  EXPECT_EQ(ValueOf("remote.log.delete.on.disable"), "false");
  EXPECT_TRUE(IsUncleanElectionEnabled(world_.image(), world_.topic("t")));
  for (const std::string value : {"yes", "", " ", "+", "t rue"}) {
    EXPECT_THAT(Set(kTopic, "t", {{"preallocate", value}}),
                ItemHasReason(ErrorReason::INVALID_CONFIG))
        << value;
  }
  EXPECT_THAT(Set(kTopic, "t", {{"retention.ms", "+-1"}}),
              ItemHasReason(ErrorReason::INVALID_CONFIG));
}

TEST_F(ConfigValuesTest, TopicsAreCreatedWithTheSameForms) {
  v1::CreateTopicsRequest request;
  v1::NewTopic& topic = *request.add_topics();
  topic.set_name("made");
  topic.add_configs()->set_name("preallocate");
  topic.mutable_configs(0)->set_value("TRUE");
  EXPECT_THAT(world_.Run(request)->results(0).status(), ItemIsOk());
  EXPECT_EQ(*world_.image().configs().Find({kTopic, "made", "preallocate"}), "true");
  topic.set_name("torn");
  topic.add_configs()->set_name("min.compaction.lag.ms");
  topic.mutable_configs(1)->set_value("2");
  topic.add_configs()->set_name("max.compaction.lag.ms");
  topic.mutable_configs(2)->set_value("1");
  EXPECT_THAT(world_.Run(request)->results(0).status(), ItemHasReason(ErrorReason::INVALID_CONFIG));
}

TEST_F(ConfigValuesTest, WhatContradictsIsRefusedTogetherAndOneByOne) {
  const std::vector<std::pair<v1::ConfigResourceType, Values>> bad = {
      {kTopic, {{"min.compaction.lag.ms", "10"}, {"max.compaction.lag.ms", "5"}}},
      {kTopic, {{"remote.storage.enable", "true"}, {"cleanup.policy", "compact"}}},
      {kTopic, {{"remote.storage.enable", "true"}, {"cleanup.policy", "delete,compact"}}},
      {kTopic,
       {{"remote.storage.enable", "true"}, {"retention.ms", "5"}, {"local.retention.ms", "6"}}},
      {kTopic,
       {{"remote.storage.enable", "true"},
        {"retention.bytes", "5"},
        {"local.retention.bytes", "-1"}}},
      {kTopic,
       {{"remote.storage.enable", "true"}, {"retention.ms", "5"}, {"remote.copy.lag.ms", "6"}}},
      {kTopic,
       {{"remote.storage.enable", "true"},
        {"remote.log.copy.disable", "true"},
        {"local.retention.ms", "6"}}},
      {kBroker,
       {{"log.cleaner.min.compaction.lag.ms", "10"}, {"log.cleaner.max.compaction.lag.ms", "5"}}},
      {kGroup, {{"share.heartbeat.interval.ms", "9"}, {"share.session.timeout.ms", "9"}}},
  };
  for (const auto& [type, values] : bad) {
    const std::string resource = type == kBroker ? "" : "t";
    EXPECT_THAT(Set(type, resource, values), ItemHasReason(ErrorReason::INVALID_CONFIG))
        << values[0].first << " " << values.back().first;
  }
  EXPECT_TRUE(world_.image().configs().configs.empty());
  ASSERT_THAT(Set(kTopic, "t", {{"max.compaction.lag.ms", "5"}}), ItemIsOk());
  EXPECT_THAT(Set(kTopic, "t", {{"min.compaction.lag.ms", "10"}}),
              ItemHasReason(ErrorReason::INVALID_CONFIG));
  EXPECT_THAT(Set(kTopic, "t", {{"min.compaction.lag.ms", "5"}}), ItemIsOk());
}

TEST_F(ConfigValuesTest, WhatTopicsFallBackToCounts) {
  ASSERT_THAT(Set(kBroker, "", {{"log.cleaner.max.compaction.lag.ms", "5"}}), ItemIsOk());
  EXPECT_THAT(Set(kTopic, "t", {{"min.compaction.lag.ms", "10"}}),
              ItemHasReason(ErrorReason::INVALID_CONFIG));
}

TEST_F(ConfigValuesTest, TieredTopicsMayKeepLessOnLocalDisks) {
  EXPECT_THAT(Set(kTopic, "t",
                  {{"remote.storage.enable", "true"},
                   {"retention.ms", "-1"},
                   {"local.retention.ms", "6"},
                   {"remote.copy.lag.ms", "6"}}),
              ItemIsOk());
}

// Metadata rule S1: the contradiction may have been stored before validation rejected it.
TEST_F(ConfigValuesTest, WhatIsStoredInContradictionStaysUntilItIsTouched) {
  Store("min.compaction.lag.ms", "10");
  Store("max.compaction.lag.ms", "5");
  Store("leader.replication.throttled.replicas", "abc");
  EXPECT_THAT(Set(kTopic, "t", {{"retention.ms", "1"}}), ItemIsOk());
  EXPECT_THAT(Set(kTopic, "t", {{"min.compaction.lag.ms", "9"}}),
              ItemHasReason(ErrorReason::INVALID_CONFIG));
  EXPECT_THAT(Do(v1::CONFIG_OPERATION_SUBTRACT, kTopic, "t",
                 {{"leader.replication.throttled.replicas", "abc"}}),
              ItemIsOk());
  EXPECT_EQ(ValueOf("leader.replication.throttled.replicas"), "");
  EXPECT_THAT(Do(v1::CONFIG_OPERATION_DELETE, kTopic, "t", {{"max.compaction.lag.ms", ""}}),
              ItemIsOk());
}

TEST_F(ConfigValuesTest, ThrottledReplicasArePairsOrAll) {
  for (const std::string value : {"", "*", "0:1", "0:1, 12:34"}) {
    EXPECT_THAT(Set(kTopic, "t", {{"leader.replication.throttled.replicas", value}}), ItemIsOk())
        << value;
  }
}

TEST_F(ConfigValuesTest, ClientsAreSelectedByWhatTheyTell) {
  for (const std::string value : {"10", "client_id", "client_id=", "id=a", "client_id=a=b", "=a"}) {
    EXPECT_THAT(Set(kClientMetrics, "m", {{"match", value}}),
                ItemHasReason(ErrorReason::INVALID_CONFIG))
        << value;
  }
  EXPECT_THAT(Set(kClientMetrics, "m", {{"match", "client_id=app.*,client_source_port=1"}}),
              ItemIsOk());
}

}  // namespace
}  // namespace kvorum
