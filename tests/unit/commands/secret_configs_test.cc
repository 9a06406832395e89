// Configs that only brokers know are stored and forwarded, but never displayed (metadata rule S8).

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/metadata/hide_secrets.h"
#include "server/metadata/image_text.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

constexpr char kPassword[] = "hunter2";

class SecretConfigsTest : public testing::Test {
 protected:
  void SetUp() override {
    world_.Apply(BootstrapRecords(kMaxMetadataLevel));
    world_.AddBrokers({1});
  }

  static v1::AlterConfigsRequest Alter(v1::ConfigOperation operation, const std::string& name,
                                       const std::string& value = "") {
    v1::AlterConfigsRequest request;
    v1::AlterConfigsRequest::Item& item = *request.add_resources();
    item.mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
    item.mutable_resource()->set_name("1");
    item.add_operations()->set_operation(operation);
    item.mutable_operations(0)->set_name(name);
    item.mutable_operations(0)->set_value(value);
    return request;
  }
  v1::ItemStatus Run(const v1::AlterConfigsRequest& request) {
    return world_.Run(request)->results(0).status();
  }
  v1::ItemStatus Set(const std::string& name, const std::string& value) {
    return Run(Alter(v1::CONFIG_OPERATION_SET, name, value));
  }

  World world_;
};

TEST_F(SecretConfigsTest, WhatTheControllerDoesNotKnowIsKeptAndPassedOn) {
  for (const std::string name :
       {"ssl.keystore.password", "listener.name.internal.ssl.key", "my.plugin.option"}) {
    const auto plan = world_.Plan(Alter(v1::CONFIG_OPERATION_SET, name, "a\nb"));
    ASSERT_EQ(plan->records.size(), 1u) << name;
    EXPECT_EQ(plan->records[0].config().name(), name);
    EXPECT_EQ(plan->records[0].config().secret(), "a\nb") << "keys have lines";
    EXPECT_EQ(plan->records[0].config().value(), "");
    world_.Apply(plan->records);
  }
  EXPECT_EQ(world_.image().configs().configs.size(), 3u);
  EXPECT_THAT(Run(Alter(v1::CONFIG_OPERATION_DELETE, "my.plugin.option")), ItemIsOk());
  EXPECT_EQ(world_.image().configs().configs.size(), 2u);
  EXPECT_TRUE(world_.Plan(Alter(v1::CONFIG_OPERATION_DELETE, "my.plugin.option"))->records.empty());
}

TEST_F(SecretConfigsTest, ItIsShownToNobody) {
  ASSERT_THAT(Set("ssl.keystore.password", kPassword), ItemIsOk());
  EXPECT_THAT(ToText(world_.image()), testing::Not(testing::HasSubstr(kPassword)));
  v1::DescribeConfigsRequest request;
  request.add_resources()->mutable_resource()->set_type(v1::CONFIG_RESOURCE_TYPE_BROKER);
  request.mutable_resources(0)->mutable_resource()->set_name("1");
  request.set_include_synonyms(true);
  EXPECT_THAT(world_.Read(request)->DebugString(), testing::Not(testing::HasSubstr(kPassword)));
  request.mutable_resources(0)->add_names("ssl.keystore.password");
  EXPECT_THAT(world_.Read(request)->results(0).status(),
              ItemHasReason(ErrorReason::INVALID_CONFIG));
  v1::MetadataRecord shown;
  *shown.mutable_config() = *world_.image().configs().configs.begin()->value;
  HideSecrets(shown);
  EXPECT_THAT(shown.DebugString(), testing::Not(testing::HasSubstr(kPassword)));
}

TEST_F(SecretConfigsTest, RefusalsDoNotTellItEither) {
  for (const auto& request :
       {Alter(v1::CONFIG_OPERATION_APPEND, "ssl.key", kPassword),
        Alter(v1::CONFIG_OPERATION_DELETE, "ssl.key", kPassword),
        Alter(v1::CONFIG_OPERATION_SET, "ssl.key", kPassword + std::string(32'767, 'x')),
        Alter(v1::CONFIG_OPERATION_SET, std::string(513, 'n'), kPassword),
        Alter(v1::CONFIG_OPERATION_SET, "a\nb", kPassword)}) {
    const v1::ItemStatus status = Run(request);
    EXPECT_THAT(status, ItemHasReason(ErrorReason::INVALID_CONFIG));
    EXPECT_THAT(status.message(), testing::Not(testing::HasSubstr(kPassword)));
  }
}

TEST(SecretConfigsDeathTest, AMessageAboutARecordThatCannotApplyDoesNotTellIt) {
  World world;
  v1::MetadataRecord config;
  config.mutable_config()->set_resource_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
  config.mutable_config()->set_resource_name("t");
  config.mutable_config()->set_name("ssl.key");
  config.mutable_config()->set_secret(kPassword);
  EXPECT_EXIT(world.Apply({config}), testing::ExitedWithCode(70),
              testing::AllOf(testing::HasSubstr("no such topic"),
                             testing::Not(testing::HasSubstr(kPassword))));
}

}  // namespace
}  // namespace kvorum
