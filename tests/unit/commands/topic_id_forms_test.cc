#include <string>

#include "absl/strings/escaping.h"
#include "gtest/gtest.h"
#include "server/metadata/topics/topic_names.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

TEST(TopicIdFormsTest, ParsesAUuidAndBothBase64Alphabets) {
  const std::optional<Uuid> id = Uuid::Parse("fbffbf00-0000-0000-0000-000000000001");
  for (const char* text : {"fbffbf00-0000-0000-0000-000000000001", "+/+/AAAAAAAAAAAAAAAAAQ==",
                           "+/+/AAAAAAAAAAAAAAAAAQ", "-_-_AAAAAAAAAAAAAAAAAQ"}) {
    EXPECT_EQ(ParseTopicId(text), id) << text;
  }
  for (const char* text :
       {"", "orders", "+/+/AAAAAAAAAAAAAAAA", "fbffbf00000000000000000000000001"}) {
    EXPECT_EQ(ParseTopicId(text), std::nullopt) << text;
  }
}

TEST(TopicIdFormsTest, AlterPartitionAcceptsTheIdAsTheStreamShowsIt) {
  World world;
  world.AddBrokers({1, 2});
  world.AddTopic("orders", {{1, 2}});
  v1::AlterPartitionRequest request;
  request.set_broker_id(1);
  request.set_broker_epoch(world.broker(1).epoch.value());
  v1::AlterPartitionRequest::Item& item = *request.add_partitions();
  item.set_topic_id(absl::Base64Escape(world.topic("orders").id.ToBytes()));
  v1::IsrMember& member = *item.add_new_isr();
  member.set_broker_id(1);
  member.set_broker_epoch(request.broker_epoch());
  EXPECT_THAT(world.Run(request)->results(0).status(), ItemIsOk());
  EXPECT_EQ(world.partition("orders", 0).isr.size(), 1);
}

}  // namespace
}  // namespace kvorum
