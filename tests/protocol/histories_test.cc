// Voters that have committed different records, raft rule D6.
#include <gtest/gtest.h>

#include "tests/protocol/raft_harness.h"

namespace kvorum::raft {
namespace {

// Node 1 has committed three records of epoch 1, and has restarted since.
class OtherHistoryTest : public ::testing::Test {
 protected:
  static constexpr OffsetAndEpoch kCommitted{Offset(3), Epoch(1)};

  OtherHistoryTest() {
    node_.may_meet_other_history = true;
    node_.Follow(2, 1);
    node_.AnswerFetch(BatchesAfter({}, {1, 1, 1}), 3);
    node_.AnswerFetch(BatchesAfter(node_.log(), {1}), 3);
    node_.CrashAndRestart();
  }

  // Answers a fetch as the leader of epoch 9.
  static void Lead(TestNode& node, FetchResponse response) {
    node.Follow(2, 9);
    const RaftError error = response.header.error;
    response.header = node.OkHeader(2);
    response.header.error = error;
    node.Respond(node.TakeSendsOf<FetchRequest>().back(), response);
  }
  static FetchResponse DivergingAt(int offset) {
    FetchResponse response;
    response.diverging_epoch = EpochEnd{Epoch(1), Offset(offset)};
    return response;
  }
  RaftError AskForVote(uint64_t start, OffsetAndEpoch committed) {
    VoteRequest request = VoteFrom(node_, 3, committed.epoch.value() + 1, committed);
    request.header.start = start;
    request.header.committed = committed;
    return node_.AskFor<VoteResponse>(request).header.error;
  }
  void ExpectStoppedAndIntact() {
    EXPECT_EQ(node_.retired(), Retirement::kOtherHistory);
    EXPECT_EQ(node_.disk().retirement, std::nullopt);
    EXPECT_EQ(node_.disk().log_end(), Offset(4));
  }

  TestNode node_{1, VotersUpTo(3)};
};

TEST_F(OtherHistoryTest, AnUncommittedTailIsStillTruncated) {
  EXPECT_EQ(node_.disk().committed, kCommitted);
  Lead(node_, DivergingAt(3));
  EXPECT_EQ(node_.retired(), std::nullopt);
  EXPECT_EQ(node_.disk().log_end(), Offset(3));
}

TEST_F(OtherHistoryTest, ATruncationOfCommittedRecordsStopsTheVoter) {
  Lead(node_, DivergingAt(2));
  ExpectStoppedAndIntact();
}

TEST_F(OtherHistoryTest, ASnapshotOfAnotherHistoryStopsTheVoter) {
  FetchResponse response;
  response.snapshot_id = SnapshotId{Offset(3), Epoch(9)};
  Lead(node_, response);
  ExpectStoppedAndIntact();
}

TEST_F(OtherHistoryTest, ALeadersRejectionStopsTheVoter) {
  FetchResponse response;
  response.header.error = RaftError::kOtherHistory;
  Lead(node_, response);
  ExpectStoppedAndIntact();
}

TEST_F(OtherHistoryTest, AQuarantineResetsThePosition) {
  TestDisk disk = node_.disk();
  disk.is_quarantined = true;
  TestNode damaged(1, VotersUpTo(3), disk);
  Lead(damaged, DivergingAt(2));
  EXPECT_EQ(damaged.disk().log_end(), Offset(2));
}

TEST_F(OtherHistoryTest, APositionThatTheLogLacksIsIgnored) {
  TestDisk disk = DiskWith({1, 2, 2}, 2);
  disk.committed = kCommitted;
  TestNode downgraded(1, VotersUpTo(3), disk);
  Lead(downgraded, DivergingAt(1));
  EXPECT_EQ(downgraded.disk().log_end(), Offset(1));
}

TEST_F(OtherHistoryTest, AProcessOfAnotherHistoryChangesNothingUntilItIsReplaced) {
  EXPECT_EQ(AskForVote(7, {Offset(3), Epoch(9)}), RaftError::kOtherHistory);
  EXPECT_EQ(AskForVote(7, {Offset(20), Epoch(9)}), RaftError::kOtherHistory);
  EXPECT_EQ(node_.epoch(), Epoch(1));
  EXPECT_EQ(AskForVote(8, kCommitted), RaftError::kNone);
  EXPECT_EQ(node_.retired(), std::nullopt);
}

}  // namespace
}  // namespace kvorum::raft
