#include <string>

#include "gtest/gtest.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

class LeaderPreconditionTest : public testing::Test {
 protected:
  LeaderPreconditionTest() {
    world_.AddBrokers({1, 2});
    world_.AddTopic("orders", {{1, 2}});
    topic_id_ = world_.topic("orders").id.ToString();
  }

  absl::Status Write(int32_t leader_epoch, int32_t partition = 0) {
    v1::CommitRequest request;
    request.add_operations()->mutable_put_entry()->set_key("checkpoint");
    auto& leader = *request.add_preconditions()->mutable_partition_leader();
    leader.set_topic_id(topic_id_);
    leader.set_partition_index(partition);
    leader.set_leader_epoch(leader_epoch);
    return world_.Run(request).status();
  }

  World world_;
  std::string topic_id_;
};

TEST_F(LeaderPreconditionTest, HoldsOnlyInTheCurrentEpochOfALeader) {
  EXPECT_TRUE(Write(0).ok());
  EXPECT_THAT(Write(1), HasReason(ErrorReason::LOCK_NOT_HELD));
  world_.Fence(1);
  EXPECT_THAT(Write(0), HasReason(ErrorReason::LOCK_NOT_HELD));
  EXPECT_TRUE(Write(1).ok());
  world_.Fence(2);
  ASSERT_EQ(world_.partition("orders", 0).leader_epoch, 2);
  EXPECT_THAT(Write(2), HasReason(ErrorReason::LOCK_NOT_HELD));
}

TEST_F(LeaderPreconditionTest, FailsForANewTopicWithTheSameName) {
  v1::DeleteTopicsRequest deletion;
  deletion.add_topics()->set_name("orders");
  ASSERT_TRUE(world_.Run(deletion).ok());
  world_.AddTopic("orders", {{2, 1}});
  EXPECT_THAT(Write(0), HasReason(ErrorReason::LOCK_NOT_HELD));
}

TEST_F(LeaderPreconditionTest, RefusesBadInput) {
  EXPECT_THAT(Write(0, 1), HasReason(ErrorReason::LOCK_NOT_HELD));
  EXPECT_THAT(Write(0, -1), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_THAT(Write(-1), HasReason(ErrorReason::INVALID_REQUEST));
  topic_id_ = "orders";
  EXPECT_THAT(Write(0), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_EQ(world_.image().entries().Find("checkpoint"), nullptr);
}

}  // namespace
}  // namespace kvorum
