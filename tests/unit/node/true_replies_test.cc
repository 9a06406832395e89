// The replies to writes (metadata rules R1 and R3).
#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include "tests/unit/node/test_cluster.h"

namespace kvorum {
namespace {

class TrueRepliesTest : public testing::Test {
 protected:
  TrueRepliesTest() {
    cluster.base_config.controller.bootstrap_metadata_level = kMaxMetadataLevel;
    cluster.StartAll();
    leader = cluster.Elect();
    cluster.Settle();
  }

  void Isolate() {
    cluster.hold = [](int32_t /*from*/, const raft::SendRequest& /*request*/) { return true; };
    cluster.RunFor(cluster.base_config.raft.fetch_max_wait + std::chrono::milliseconds(50));
  }
  static v1::DeleteEntriesRequest DeleteNothing() {
    v1::DeleteEntriesRequest request;
    request.add_names()->set_key("missing");
    return request;
  }
  static v1::DeleteEntryRequest FailingDelete() {
    v1::DeleteEntryRequest request;
    request.set_key("missing");
    return request;
  }

  TestCluster cluster{3};
  int32_t leader = 0;
};

TEST_F(TrueRepliesTest, WorkingLeaderAnswersWithoutAppending) {
  const Offset end = cluster.at(leader).node().core().log_end_offset();
  const auto empty = cluster.Submit(leader, DeleteNothing());
  const auto error = cluster.Submit(leader, FailingDelete());
  cluster.Settle();
  EXPECT_TRUE(empty->is_ok()) << empty->status();
  EXPECT_EQ(error->reason(), ErrorReason::UNKNOWN_KEY);
  EXPECT_EQ(cluster.at(leader).node().core().log_end_offset(), end);
}

TEST_F(TrueRepliesTest, DeposedLeaderDiscardsEmptyResultsAndErrors) {
  Isolate();
  const std::vector answers = {cluster.Submit(leader, DeleteNothing()),
                               cluster.Submit(leader, FailingDelete())};
  cluster.RunUntil([&] { return !answers[0]->is_waiting() && !answers[1]->is_waiting(); });
  for (const auto& answer : answers) {
    EXPECT_EQ(answer->reason(), ErrorReason::LEADER_NOT_AVAILABLE);
  }
}

TEST_F(TrueRepliesTest, DeposedLeaderCallsNoSessionEndedAndNoWriteLost) {
  Isolate();
  ClientRequests& requests = cluster.at(leader).node().requests();
  v1::AcquireLockRequest acquire;
  acquire.set_session_id("6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01");
  acquire.set_key("lock");
  const auto lock = std::make_shared<Answer<v1::AcquireLockResponse>>();
  requests.HandleAcquireLock(cluster.now, acquire, {}, Into(lock));
  v1::AwaitAppliedRequest await;
  *await.mutable_position() = cluster.at(leader).node().serving_state().MakeHeader().applied();
  await.mutable_position()->set_offset(1'000);
  const auto wait = std::make_shared<Answer<v1::AwaitAppliedResponse>>();
  requests.HandleAwaitApplied(cluster.now, await, {}, Into(wait));
  cluster.RunUntil([&] { return !lock->is_waiting() && !wait->is_waiting(); });
  EXPECT_EQ(lock->reason(), ErrorReason::LEADER_NOT_AVAILABLE);
  EXPECT_EQ(wait->reason(), ErrorReason::LEADER_NOT_AVAILABLE);
}

TEST_F(TrueRepliesTest, WriteReportsTheEndOfItsOwnCommit) {
  v1::PutEntryRequest put;
  put.set_key("k");
  v1::PutEntryRequest with_id = put;
  with_id.mutable_options()->set_request_id("6f6f3a1c-2f0d-4a53-9a55-0f0a4d1f2b01");
  const auto first = cluster.Submit(leader, with_id);
  const auto second = cluster.Submit(leader, put);
  const auto third = cluster.Submit(leader, put);
  cluster.Settle();
  const auto retry = cluster.Submit(leader, with_id);
  cluster.Settle();
  const auto end_of = [](const CommandAnswer& answer) {
    return answer->As<v1::PutEntryResponse>().header().applied().offset();
  };
  EXPECT_EQ(end_of(first), second->As<v1::PutEntryResponse>().version());
  EXPECT_EQ(end_of(second), third->As<v1::PutEntryResponse>().version());
  EXPECT_EQ(end_of(retry), end_of(first));
}

}  // namespace
}  // namespace kvorum
