// Voters that have committed different records, raft rules D6 and D7.
#include <gtest/gtest.h>

#include "tests/protocol/raft_harness.h"

namespace kvorum::raft {
namespace {

// Node 1 has committed three records of epoch 1, and has restarted since.
class OtherHistoryTest : public ::testing::Test {
 protected:
  static constexpr OffsetAndEpoch kCommitted{Offset(3), Epoch(1)};
  static constexpr uint64_t kRivalStart = 77;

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
    response.header.start = kRivalStart;
    node.Respond(node.TakeSendsOf<FetchRequest>().back(), response);
  }
  static FetchResponse DivergingAt(int offset) {
    FetchResponse response;
    response.diverging_epoch = EpochEnd{Epoch(1), Offset(offset)};
    return response;
  }
  RaftError AskForVote(uint64_t start, OffsetAndEpoch committed, int epoch = 10) {
    VoteRequest request = VoteFrom(node_, 3, epoch, committed);
    request.header.start = start;
    request.header.committed = committed;
    return node_.AskFor<VoteResponse>(request).header.error;
  }
  void ExpectIgnoredLeader() {
    EXPECT_EQ(node_.retired(), std::nullopt);
    EXPECT_EQ(node_.disk().log_end(), Offset(4));
    ASSERT_EQ(node_.Describe().rivals.size(), 1U);
    EXPECT_EQ(node_.Describe().rivals[0].node_id, NodeId(2));
    EXPECT_EQ(node_.Describe().leader_id, std::nullopt);
    // Its calls have no effect, even if they lack a committed position.
    BeginQuorumEpochRequest call{.header = node_.HeaderFrom(2), .leader_epoch = Epoch(20)};
    call.header.start = kRivalStart;
    EXPECT_EQ(node_.AskFor<BeginQuorumEpochResponse>(call).header.error, RaftError::kOtherHistory);
    EXPECT_EQ(AskForVote(8, kCommitted, /*epoch=*/11), RaftError::kNone);
    EXPECT_EQ(node_.epoch(), Epoch(11));
  }

  TestNode node_{1, VotersUpTo(3)};
};

TEST_F(OtherHistoryTest, AnUncommittedTailIsStillTruncated) {
  EXPECT_EQ(node_.disk().committed, kCommitted);
  Lead(node_, DivergingAt(3));
  EXPECT_EQ(node_.retired(), std::nullopt);
  EXPECT_EQ(node_.disk().log_end(), Offset(3));
}

TEST_F(OtherHistoryTest, ALeaderThatLacksCommittedRecordsIsIgnored) {
  Lead(node_, DivergingAt(2));
  ExpectIgnoredLeader();
}

TEST_F(OtherHistoryTest, ALeaderWithASnapshotOfAnotherHistoryIsIgnored) {
  FetchResponse response;
  response.snapshot_id = SnapshotId{Offset(3), Epoch(9)};
  Lead(node_, response);
  ExpectIgnoredLeader();
}

TEST_F(OtherHistoryTest, ALeaderThatReportsAnotherHistoryIsIgnored) {
  FetchResponse response;
  response.header.error = RaftError::kOtherHistory;
  Lead(node_, response);
  ExpectIgnoredLeader();
}

TEST_F(OtherHistoryTest, ThePositionIsStoredWithoutAFurtherRecord) {
  node_.Step(TimerFired{});
  node_.AnswerFetch({}, 4);
  EXPECT_EQ(node_.disk().committed, kCommitted);
  node_.RunFor(std::chrono::seconds(1));
  EXPECT_EQ(node_.disk().committed, (OffsetAndEpoch{Offset(4), Epoch(1)}));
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

TEST_F(OtherHistoryTest, ACandidateGoesOnWhenALeaderOfAnotherHistoryAnswers) {
  node_.TakeSends();
  while (node_.role() != Role::kProspective) {
    node_.FireTimer();
  }
  const std::vector<SendRequest> asked = node_.TakeSendsOf<VoteRequest>();
  ASSERT_EQ(asked.size(), 2U);
  node_.Respond(asked[0], VoteResponse{.header = {.error = RaftError::kOtherHistory,
                                                  .leader_epoch = Epoch(50),
                                                  .leader_id = NodeId(2)}});
  node_.Respond(asked[1], VoteResponse{.header = node_.OkHeader(), .vote_granted = true});
  EXPECT_EQ(node_.role(), Role::kCandidate);
  EXPECT_EQ(node_.epoch(), Epoch(2));
}

// Node 1 leads alone, and node 2 leads a quorum that has node 1 among its voters.
class SoleVoterTest : public ::testing::Test {
 protected:
  SoleVoterTest() {
    node_.may_meet_other_history = true;
    node_.Step(TimerFired{});
    node_.Append("x");
    call_ = {.header = node_.HeaderFrom(2), .leader_epoch = Epoch(5)};
    call_.header.start = 77;
  }

  bool LeadsAfterTheCall() {
    EXPECT_EQ(node_.role(), Role::kLeader);
    node_.Receive(call_);
    node_.RunFor(std::chrono::seconds(10));
    return node_.role() == Role::kLeader;
  }
  void CallFromAnotherGeneration() {
    ++call_.header.generation;
    call_.header.receiver = VoterOf(1, /*disk=*/1).key;
  }

  TestNode node_{1, VotersUpTo(1)};
  BeginQuorumEpochRequest call_;
};

TEST_F(SoleVoterTest, YieldsToAnotherHistoryUntilItIsRestarted) {
  call_.header.committed = {Offset(1), Epoch(5)};
  EXPECT_FALSE(LeadsAfterTheCall());
  EXPECT_EQ(node_.Describe().yielded_to, NodeId(2));
  node_.CrashAndRestart();
  node_.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(node_.role(), Role::kLeader);
}

TEST_F(SoleVoterTest, YieldsIfOnlyTheCallerSeesTheContradiction) {
  call_.header.committed = {Offset(100), Epoch(5)};
  call_.header.sender_address = VoterOf(2).address;
  node_.Receive(call_);
  FetchResponse response{.header = node_.OkHeader(2)};
  response.header.error = RaftError::kOtherHistory;
  node_.Respond(node_.TakeSendsOf<FetchRequest>().back(), response);
  node_.RunFor(std::chrono::seconds(10));
  EXPECT_EQ(node_.role(), Role::kUnattached);
  EXPECT_EQ(node_.Describe().yielded_to, NodeId(2));
}

TEST_F(SoleVoterTest, YieldsToAnotherGeneration) {
  CallFromAnotherGeneration();
  EXPECT_FALSE(LeadsAfterTheCall());
}

TEST_F(SoleVoterTest, YieldsToALeaderThatHasReplacedItsDisk) {
  call_.header.receiver = VoterOf(1, /*disk=*/1).key;
  call_.header.committed = {Offset(100), Epoch(5)};
  EXPECT_FALSE(LeadsAfterTheCall());
}

TEST_F(SoleVoterTest, IgnoresALateCallForItsPreviousDisk) {
  call_.header.receiver = VoterOf(1, /*disk=*/1).key;
  call_.header.committed = {Offset(1), node_.epoch()};
  EXPECT_TRUE(LeadsAfterTheCall());
}

TEST_F(SoleVoterTest, IgnoresTheGenerationThatItsRecoveryReplaced) {
  ++call_.header.generation;
  EXPECT_TRUE(LeadsAfterTheCall());
}

TEST_F(SoleVoterTest, IgnoresAnUnusedCluster) {
  CallFromAnotherGeneration();
  call_.header.may_be_unused = true;
  EXPECT_TRUE(LeadsAfterTheCall());
}

TEST_F(SoleVoterTest, IgnoresCallsForAnotherNodeOrCluster) {
  CallFromAnotherGeneration();
  call_.header.receiver = VoterOf(3).key;
  EXPECT_TRUE(LeadsAfterTheCall());
  CallFromAnotherGeneration();
  call_.header.cluster_id += "-other";
  EXPECT_TRUE(LeadsAfterTheCall());
}

}  // namespace
}  // namespace kvorum::raft
