#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

class CustomConfigsTest : public testing::Test {
 protected:
  static constexpr auto kTopic = v1::CONFIG_RESOURCE_TYPE_TOPIC;
  static constexpr auto kBroker = v1::CONFIG_RESOURCE_TYPE_BROKER;

  CustomConfigsTest() {
    world_.AddBrokers({1});
    world_.AddTopic("orders", {{1}});
  }

  static v1::ConfigResource ResourceOf(const ConfigKey& key) {
    v1::ConfigResource resource;
    resource.set_type(key.type);
    resource.set_name(std::string(key.resource));
    return resource;
  }
  v1::ItemStatus Set(const ConfigKey& key, const std::string& value) {
    v1::AlterConfigsRequest request;
    auto& item = *request.add_resources();
    *item.mutable_resource() = ResourceOf(key);
    auto& operation = *item.add_operations();
    operation.set_name(std::string(key.name));
    operation.set_operation(v1::CONFIG_OPERATION_SET);
    operation.set_value(value);
    return world_.Run(request)->results(0).status();
  }
  // Returns the value that a description shows, or "hidden".
  std::string Described(const ConfigKey& key, bool by_name) const {
    v1::DescribeConfigsRequest request;
    *request.add_resources()->mutable_resource() = ResourceOf(key);
    if (by_name) {
      request.mutable_resources(0)->add_names(std::string(key.name));
    }
    const auto response = world_.Read(request);
    for (const v1::ConfigEntry& entry : response->results(0).configs()) {
      if (entry.name() == key.name) {
        return entry.value();
      }
    }
    return "hidden";
  }
  absl::Status Require(const ConfigKey& key, const std::string& value) {
    v1::CommitRequest request;
    request.add_operations()->mutable_put_entry()->set_key("k");
    auto& config = *request.add_preconditions()->mutable_config();
    *config.mutable_resource() = ResourceOf(key);
    config.set_name(std::string(key.name));
    config.set_value(value);
    return world_.Run(request).status();
  }

  World world_;
};

TEST_F(CustomConfigsTest, TopicsAndBrokersStoreThemAsPlainText) {
  for (const ConfigKey& key :
       {ConfigKey{kTopic, "orders", "custom.a"}, ConfigKey{kBroker, "1", "custom.a"},
        ConfigKey{kBroker, "", "custom.b"}}) {
    ASSERT_THAT(Set(key, "größe 1"), ItemIsOk());
    EXPECT_EQ(world_.log().back().second.config().value(), "größe 1");
    EXPECT_EQ(Described(key, /*by_name=*/false), "größe 1");
    EXPECT_EQ(Described(key, /*by_name=*/true), "größe 1");
    EXPECT_TRUE(Require(key, "größe 1").ok());
    EXPECT_THAT(Require(key, "2"), HasReason(ErrorReason::INVALID_UPDATE_VERSION));
  }
  v1::DeleteTopicsRequest deletion;
  deletion.add_topics()->set_name("orders");
  ASSERT_TRUE(world_.Run(deletion).ok());
  EXPECT_EQ(world_.image().configs().Find({kTopic, "orders", "custom.a"}), nullptr);
}

TEST_F(CustomConfigsTest, RefusesOtherNamesAndControlCharacters) {
  const auto is_invalid = ItemHasReason(ErrorReason::INVALID_CONFIG);
  EXPECT_THAT(Set({kTopic, "orders", "dead.letter"}, "x").message(), testing::HasSubstr("custom."));
  EXPECT_THAT(Set({kTopic, "orders", "custom."}, "x"), is_invalid);
  EXPECT_THAT(Set({kTopic, "orders", "custom." + std::string(506, 'n')}, "x"), is_invalid);
  EXPECT_THAT(Set({kTopic, "orders", "custom.a"}, "two\nlines"), is_invalid);
  EXPECT_THAT(Set({v1::CONFIG_RESOURCE_TYPE_GROUP, "g", "custom.a"}, "x"), is_invalid);
}

TEST_F(CustomConfigsTest, OneResourceHasALimitedNumberOfValuesAndBytes) {
  const auto count_accepted = [&](ConfigKey key, const std::string& value) {
    int count = 0;
    for (; count < 2'000; ++count) {
      const std::string name = "custom." + std::to_string(count);
      key.name = name;
      if (!testing::Value(Set(key, value), ItemIsOk())) {
        EXPECT_THAT(Set(key, value), ItemHasReason(ErrorReason::LIMIT_EXCEEDED));
        break;
      }
    }
    return count;
  };
  EXPECT_EQ(count_accepted({kTopic, "orders", ""}, std::string(32'000, 'x')), 32);
  EXPECT_EQ(count_accepted({kBroker, "1", ""}, "x"), 1'000);
  EXPECT_THAT(Set({kBroker, "1", "custom.0"}, "changed"), ItemIsOk());
}

TEST_F(CustomConfigsTest, TheClustersBytesAreLimitedAndDeletionsFreeThem) {
  ASSERT_THAT(Set({kTopic, "orders", "custom.a"}, std::string(200, 'x')), ItemIsOk());
  world_.limits().max_config_bytes = 100;
  EXPECT_THAT(Set({kTopic, "orders", "custom.a"}, std::string(150, 'x')), ItemIsOk());
  EXPECT_THAT(Set({kBroker, "1", "custom.a"}, "x"), ItemHasReason(ErrorReason::LIMIT_EXCEEDED));
  v1::DeleteTopicsRequest deletion;
  deletion.add_topics()->set_name("orders");
  ASSERT_TRUE(world_.Run(deletion).ok());
  EXPECT_THAT(Set({kBroker, "1", "custom.a"}, std::string(92, 'x')), ItemIsOk());
}

TEST_F(CustomConfigsTest, AStoredSecretStaysSecret) {
  v1::MetadataRecord record;
  record.mutable_config()->set_resource_type(kBroker);
  record.mutable_config()->set_name("custom.password");
  record.mutable_config()->set_secret("old");
  world_.Apply({record});
  for (const ConfigKey& key :
       {ConfigKey{kBroker, "", "custom.password"}, ConfigKey{kBroker, "1", "custom.password"},
        ConfigKey{kBroker, "1", "plugin.password"}}) {
    ASSERT_THAT(Set(key, "new"), ItemIsOk());
    EXPECT_EQ(world_.log().back().second.config().secret(), "new");
    EXPECT_EQ(Described(key, /*by_name=*/false), "hidden");
    EXPECT_EQ(Described(key, /*by_name=*/true), "hidden");
    EXPECT_THAT(Require(key, "new"), HasReason(ErrorReason::INVALID_REQUEST));
  }
}

TEST_F(CustomConfigsTest, OneBrokersSecretNameIsSecretForAllBrokers) {
  world_.AddBrokers({2, 11});
  ASSERT_THAT(Set({kBroker, "1", "custom.plain"}, "x"), ItemIsOk());
  v1::MetadataRecord record;
  record.mutable_config()->set_resource_type(kBroker);
  record.mutable_config()->set_resource_name("11");
  record.mutable_config()->set_name("custom.token");
  record.mutable_config()->set_secret("old");
  world_.Apply({record});
  for (const char* broker : {"2", ""}) {
    ASSERT_THAT(Set({kBroker, broker, "custom.token"}, "new"), ItemIsOk());
    EXPECT_EQ(Described({kBroker, broker, "custom.token"}, /*by_name=*/true), "hidden");
  }
}

}  // namespace
}  // namespace kvorum
