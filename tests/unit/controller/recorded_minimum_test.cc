#include <gtest/gtest.h>

#include <string>

#include "server/metadata/configs/config_keys.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

using RecordedMinimumTest = ControllerFixture;

TEST_F(RecordedMinimumTest, ANewLeaderWritesTheConfigOnce) {
  v1::MetadataRecord record;
  record.mutable_topic()->set_topic_id(std::string(Uuid::kBytes, 't'));
  record.mutable_topic()->set_name("orders");
  record.mutable_topic()->set_min_insync_replicas(2);
  MetadataDelta delta(*committed);
  delta.Replay(record, Offset(0));
  committed = delta.Apply(committed->provenance());

  Activate();
  CommitAll();
  const std::string* config =
      committed->configs().Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, "orders", kMinInsyncReplicas});
  ASSERT_NE(config, nullptr);
  EXPECT_EQ(*config, "2");

  const Offset end = log.log_end_offset();
  controller().Deactivate();
  Activate();
  EXPECT_EQ(log.log_end_offset(), end);
}

}  // namespace
}  // namespace kvorum::controller
