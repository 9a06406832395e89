// The controller elects by the minimum ISR that a broker resolves from its stream.
#include "server/commands/configs/minimum_isr.h"

#include <string>

#include "gtest/gtest.h"
#include "server/metadata/configs/config_keys.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

class MinimumIsrTest : public testing::Test {
 protected:
  MinimumIsrTest() { world_.AddBrokers({1, 2, 3}); }

  // Adds a topic as releases before 0.8 created it.
  void AddTopicWithRecordedMinimum(const std::string& name, int32_t minimum) {
    v1::MetadataRecord record;
    record.mutable_topic()->set_topic_id(Uuid::FromRandom(world_.random()).ToBytes());
    record.mutable_topic()->set_name(name);
    record.mutable_topic()->set_min_insync_replicas(minimum);
    world_.Apply({record});
  }

  // Sets the topic's config, or deletes it if `value` is empty.
  void SetMinimum(const std::string& topic, const std::string& value) {
    v1::AlterConfigsRequest request = RequestFor(topic);
    auto& operation = *request.mutable_resources(0)->add_operations();
    operation.set_name(kMinInsyncReplicas);
    operation.set_operation(value.empty() ? v1::CONFIG_OPERATION_DELETE : v1::CONFIG_OPERATION_SET);
    operation.set_value(value);
    ASSERT_THAT(world_.Run(request)->results(0).status(), ItemIsOk());
  }
  void DeleteAllConfigs(const std::string& topic) {
    v1::AlterConfigsRequest request = RequestFor(topic);
    request.mutable_resources(0)->set_replace(true);
    ASSERT_THAT(world_.Run(request)->results(0).status(), ItemIsOk());
  }

  void ExpectMinimum(const std::string& topic, int32_t expected) const {
    const std::string* streamed =
        world_.image().configs().Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, topic, kMinInsyncReplicas});
    EXPECT_EQ(streamed == nullptr ? 1 : std::stoi(*streamed), expected) << "for brokers";
    EXPECT_EQ(world_.topic(topic).min_insync_replicas, expected) << "for elections";
  }

  static v1::AlterConfigsRequest RequestFor(const std::string& topic) {
    v1::AlterConfigsRequest request;
    v1::ConfigResource& resource = *request.add_resources()->mutable_resource();
    resource.set_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
    resource.set_name(topic);
    return request;
  }

  World world_;
};

TEST_F(MinimumIsrTest, TheMinimumOfANewTopicIsItsConfig) {
  world_.AddTopic("orders", {{1, 2, 3}}, 2);
  ExpectMinimum("orders", 2);
  SetMinimum("orders", "");
  ExpectMinimum("orders", 1);
}

TEST_F(MinimumIsrTest, ARecordedMinimumBecomesTheConfigUnlessThatIsSet) {
  AddTopicWithRecordedMinimum("recorded", 2);
  AddTopicWithRecordedMinimum("overridden", 3);
  AddTopicWithRecordedMinimum("plain", 1);
  SetMinimum("overridden", "2");
  const auto missing = MissingMinInsyncConfigs(world_.image().topics());
  EXPECT_EQ(missing.size(), 1);
  world_.Apply(missing);
  ExpectMinimum("recorded", 2);
  ExpectMinimum("overridden", 2);
  ExpectMinimum("plain", 1);
}

TEST_F(MinimumIsrTest, DeletingTheConfigRestoresARecordedMinimum) {
  AddTopicWithRecordedMinimum("orders", 3);
  SetMinimum("orders", "1");
  ExpectMinimum("orders", 1);
  SetMinimum("orders", "");
  ExpectMinimum("orders", 3);
  SetMinimum("orders", "2");
  DeleteAllConfigs("orders");
  ExpectMinimum("orders", 3);
}

}  // namespace
}  // namespace kvorum
