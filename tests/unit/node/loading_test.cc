// Tests a restarted node that has its log, but has not loaded the metadata yet.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

class LoadingTest : public testing::Test {
 protected:
  // Writes a log without a snapshot, and kills a follower.
  LoadingTest() {
    cluster_.StartAll();
    leader_ = cluster_.Elect();
    follower_ = leader_ % 3 + 1;
    for (int i = 0; i < 20; ++i) {
      cluster_.Submit(leader_, PutRequest("key", std::to_string(i)));
      cluster_.Settle();
    }
    cluster_.Kill(follower_);
  }

  bool LeaderReportsLoading() {
    const auto answer = std::make_shared<Answer<v1::DescribeQuorumResponse>>();
    cluster_.at(leader_).node().requests().HandleReadQuorum(cluster_.now, Into(answer));
    return answer->reply.value().value().voters(follower_ - 1).loading();
  }

  TestCluster cluster_{3};
  int32_t leader_ = 0;
  int32_t follower_ = 0;
};

TEST_F(LoadingTest, TheLeaderReportsAFollowerUntilItHasAppliedItsLog) {
  cluster_.Start(follower_);
  cluster_.at(follower_).reads_are_slow = true;
  cluster_.RunFor(std::chrono::seconds(3));
  EXPECT_TRUE(LeaderReportsLoading());
  cluster_.at(follower_).reads_are_slow = false;
  cluster_.RunFor(std::chrono::seconds(1));
  EXPECT_FALSE(LeaderReportsLoading());
}

TEST_F(LoadingTest, TheFirstSnapshotWaitsForTheEndOfTheReplay) {
  cluster_.base_config.apply_max_bytes = 100;
  cluster_.base_config.snapshots.max_log_bytes = 100;
  cluster_.Start(follower_);
  const raft::RaftCore& core = cluster_.at(follower_).node().core();
  cluster_.RunUntil([&] { return !core.snapshots().empty(); });
  EXPECT_EQ(core.snapshots().front().id.offset, core.log_end_offset());
}

}  // namespace
}  // namespace kvorum
