// One process per voter (raft rule D3). A clone that runs beside the original voter is never
// counted and learns that it is a clone, while a restarted voter is soon counted again. A disk that
// was rolled back to an earlier state, including its guard, is never counted.

#include <gtest/gtest.h>

#include "server/raft/raft_state.h"
#include "tests/protocol/raft_cluster.h"
#include "tests/protocol/raft_harness.h"

namespace kvorum::raft {
namespace {

constexpr uint64_t kFirst = 21;
constexpr uint64_t kSecond = 22;

// A leader of three voters, and two processes that both claim to be voter 2.
class VoterProcessTest : public ::testing::Test {
 protected:
  VoterProcessTest() : leader_(1, VotersUpTo(3)) {
    leader_.WinElection();
    for (const SendRequest& begin : leader_.TakeSends()) {
      Answer(begin, kFirst);
    }
  }

  // Responds as process `start` from the voter's listed address.
  void Answer(const SendRequest& begin, uint64_t start) {
    BeginQuorumEpochResponse answer{.header = leader_.OkHeader(1)};
    answer.header.start = start;
    leader_.Respond(begin, answer);
  }
  void AnswerNext(uint64_t start) {
    const auto begins = leader_.TakeSendsOf<BeginQuorumEpochRequest>();
    ASSERT_FALSE(begins.empty());
    Answer(begins[0], start);
  }

  FetchRequest FetchOf(uint64_t start, std::optional<int> offset = std::nullopt) const {
    FetchRequest request = leader_.FetchFrom(2, offset);
    request.header.start = start;
    request.max_wait_ms = 0;
    return request;
  }
  // Returns a Fetch that echoes the leader's latest round.
  FetchRequest EchoOf(uint64_t start) const {
    FetchRequest request = FetchOf(start);
    request.round = leader_.core().state().round;
    return request;
  }
  RaftError Ask(FetchRequest request) { return HeaderOf(leader_.Ask(std::move(request))).error; }

  TestNode leader_;
};

TEST_F(VoterProcessTest, ASecondProcessAcknowledgesNothing) {
  EXPECT_EQ(Ask(FetchOf(kFirst, 0)), RaftError::kNone);
  leader_.Append("x");
  EXPECT_EQ(Ask(FetchOf(kSecond)), RaftError::kOtherProcess);
  EXPECT_EQ(leader_.core().high_watermark(), std::nullopt);
  EXPECT_EQ(Ask(FetchOf(kFirst)), RaftError::kNone);
  EXPECT_EQ(leader_.core().high_watermark(), leader_.core().log_end_offset());
}

TEST_F(VoterProcessTest, AnEchoOfTheFirstProvesThatTheSecondIsAClone) {
  Ask(FetchOf(kFirst));
  Ask(FetchOf(kSecond));
  EXPECT_EQ(Ask(FetchOf(kSecond)), RaftError::kOtherProcess) << "the first may be dead";
  Ask(EchoOf(kFirst));
  EXPECT_EQ(Ask(FetchOf(kSecond)), RaftError::kCloned);
  EXPECT_TRUE(leader_.has_trace(RaftTraceKind::kCloneRefused));
  EXPECT_EQ(leader_.Describe().replicas.at(1).disk, DiskState::kCloned);
  const auto answer = leader_.AskFor<FetchResponse>(FetchOf(kFirst));
  EXPECT_TRUE(answer.header.is_cloned) << "the first is told, too";
}

// An echo of an older round may have been in flight when the process died.
TEST_F(VoterProcessTest, AnOlderRoundProvesNothing) {
  Ask(FetchOf(kFirst));
  const FetchRequest late = EchoOf(kFirst);
  Ask(FetchOf(kSecond));
  Ask(late);
  EXPECT_EQ(Ask(FetchOf(kSecond)), RaftError::kOtherProcess);
}

TEST_F(VoterProcessTest, ARestartCountsOnceTheFirstHasBeenSilentForAFetchTimeout) {
  Ask(FetchOf(kFirst));
  leader_.RunFor(milliseconds(1400));
  EXPECT_EQ(Ask(FetchOf(kSecond)), RaftError::kOtherProcess);
  leader_.RunFor(milliseconds(100));
  EXPECT_EQ(Ask(FetchOf(kSecond)), RaftError::kNone);
  EXPECT_EQ(leader_.core().high_watermark(), leader_.core().log_end_offset());
}

// The leader probes the voter's address at once, and finds a closed port or the second process.
TEST_F(VoterProcessTest, ARestartCountsAtOnceWhenThePortOfTheFirstIsClosed) {
  Ask(FetchOf(kFirst));
  Ask(FetchOf(kSecond));
  const auto begins = leader_.TakeSendsOf<BeginQuorumEpochRequest>();
  ASSERT_EQ(begins.size(), 1u);
  leader_.Fail(begins[0], SendFailure::kRefused);
  EXPECT_EQ(Ask(FetchOf(kSecond)), RaftError::kNone);
}

TEST_F(VoterProcessTest, ARestartCountsAtOnceWhenItAnswersAtTheAddressOfTheFirst) {
  Ask(FetchOf(kFirst));
  Ask(FetchOf(kSecond));
  AnswerNext(kSecond);
  EXPECT_EQ(Ask(FetchOf(kSecond)), RaftError::kNone);
  EXPECT_FALSE(leader_.has_trace(RaftTraceKind::kCloneRefused));
}

TEST_F(VoterProcessTest, ALateMessageOfAnEarlierStartHasNoEffect) {
  Ask(FetchOf(kFirst));
  const FetchRequest late = FetchOf(kFirst);
  leader_.RunFor(milliseconds(1500));
  Ask(FetchOf(kSecond));
  leader_.Append("x");
  EXPECT_EQ(Ask(late), RaftError::kOtherProcess);
  Ask(EchoOf(kSecond));
  EXPECT_EQ(leader_.core().high_watermark(), leader_.core().log_end_offset());
  EXPECT_FALSE(leader_.has_trace(RaftTraceKind::kCloneRefused));
}

TEST_F(VoterProcessTest, AReleaseThatSaysNothingIsNoSecondProcess) {
  EXPECT_EQ(Ask(FetchOf(0)), RaftError::kNone);
  EXPECT_EQ(Ask(FetchOf(kFirst)), RaftError::kNone);
  EXPECT_EQ(Ask(FetchOf(0)), RaftError::kNone);
}

TEST_F(VoterProcessTest, ADiskThatLacksWhatWasCountedIsRefused) {
  Ask(FetchOf(kFirst));
  leader_.RunFor(milliseconds(1500));
  EXPECT_EQ(Ask(FetchOf(kSecond, 0)), RaftError::kPutBack);
  EXPECT_TRUE(leader_.has_trace(RaftTraceKind::kPutBackRefused));
  EXPECT_EQ(leader_.Describe().replicas.at(1).disk, DiskState::kSuperseded);
  FetchRequest knows = FetchOf(kSecond, 0);
  knows.is_quarantined = true;
  EXPECT_EQ(Ask(knows), RaftError::kNone) << "it says itself that it has forgotten something";
}

// The response overtakes a request that was sent in the previous epoch.
TEST_F(VoterProcessTest, ARestartIsNotJudgedByItsOwnAnswer) {
  Ask(FetchOf(kFirst));
  const FetchRequest late = FetchOf(kSecond);
  Ask(FetchOf(kSecond));
  const auto begins = leader_.TakeSendsOf<BeginQuorumEpochRequest>();
  ASSERT_EQ(begins.size(), 1u);
  BeginQuorumEpochResponse answer{.header = leader_.OkHeader(1)};
  answer.header.start = kSecond;
  answer.header.leader_epoch = Epoch(leader_.epoch().value() + 1);
  leader_.Respond(begins[0], answer);
  EXPECT_NE(Ask(late), RaftError::kPutBack);
}

// KIP-853 "UpdateRaftVoter" comes before the first fetch of a voter that has moved.
TEST_F(VoterProcessTest, OnlyAFetchShowsWhatTheDiskHolds) {
  Ask(FetchOf(kFirst));
  leader_.RunFor(milliseconds(1500));
  UpdateVoterRequest moved{.header = leader_.HeaderFrom(2),
                           .current_leader_epoch = leader_.epoch(),
                           .address = {.host = "elsewhere", .port = 1}};
  moved.header.start = kSecond;
  EXPECT_EQ(HeaderOf(leader_.Ask(moved)).error, RaftError::kOtherProcess);
  EXPECT_EQ(Ask(FetchOf(kSecond, 0)), RaftError::kPutBack);
}

VoteRequest VoteOf(const TestNode& node, uint64_t start, int epoch) {
  VoteRequest request = VoteFrom(node, 2, epoch, {Offset(9), Epoch(1)});
  request.header.start = start;
  return request;
}

// A clone that reported a later epoch and then exited does not represent the voter.
TEST(VoterProcessVoteTest, WhatWasToldFromElsewhereEndsNobody) {
  TestNode node(1, VotersUpTo(3));
  node.Ask(VoteOf(node, kFirst, 7));
  node.Advance(milliseconds(1500));
  EXPECT_NE(HeaderOf(node.Ask(VoteOf(node, kSecond, 6))).error, RaftError::kPutBack);
}

TEST(VoterProcessVoteTest, AnEpochBelowWhatTheVoterHasToldIsRefused) {
  TestNode node(1, VotersUpTo(3));
  node.RunFor(milliseconds(3000));
  for (const SendRequest& asked : node.TakeSendsOf<VoteRequest>()) {
    if (asked.to == VoterOf(2)) {
      VoteResponse answer{.header = node.OkHeader()};
      answer.header.start = kFirst;
      node.Respond(asked, answer);
    }
  }
  node.Ask(VoteOf(node, kFirst, 7));
  node.Advance(milliseconds(1500));
  EXPECT_EQ(HeaderOf(node.Ask(VoteOf(node, kSecond, 6))).error, RaftError::kPutBack);
}

// A new leader may be contacted by the clone before the original.
TEST(CloneMetFirstTest, WhoAnswersWhereTheVoterIsListedIsNeverTheClone) {
  constexpr uint64_t kClone = 31;
  constexpr uint64_t kOriginal = 32;
  TestNode leader(1, VotersUpTo(3));
  leader.WinElection();
  const auto ask = [&](uint64_t start) {
    FetchRequest request = leader.FetchFrom(2);
    request.header.start = start;
    request.header.sender_address =
        start == kClone ? PeerAddress{.host = "staging", .port = 1} : VoterOf(2).address;
    request.max_wait_ms = 0;
    request.round = leader.core().state().round;
    return HeaderOf(leader.Ask(request)).error;
  };
  const auto answer_begin = [&] {
    for (const SendRequest& begin : leader.TakeSendsOf<BeginQuorumEpochRequest>()) {
      if (begin.to.key.node_id == NodeId(2)) {
        EXPECT_EQ(begin.to, VoterOf(2));
        BeginQuorumEpochResponse response{.header = leader.OkHeader(1)};
        response.header.start = kOriginal;
        leader.Respond(begin, response);
      }
    }
  };
  for (const SendRequest& begin : leader.TakeSendsOf<BeginQuorumEpochRequest>()) {
    leader.Fail(begin, SendFailure::kOther);
  }
  EXPECT_EQ(ask(kClone), RaftError::kNone) << "nobody else is known";
  EXPECT_EQ(ask(kOriginal), RaftError::kOtherProcess);
  EXPECT_EQ(ask(kClone), RaftError::kNone);
  EXPECT_EQ(ask(kOriginal), RaftError::kOtherProcess) << "the echo of a clone proves nothing";
  leader.RunFor(milliseconds(200));
  answer_begin();
  EXPECT_EQ(ask(kOriginal), RaftError::kNone);
  EXPECT_EQ(ask(kClone), RaftError::kOtherProcess);
  EXPECT_EQ(ask(kOriginal), RaftError::kNone);
  EXPECT_EQ(ask(kClone), RaftError::kCloned);
}

// The voter set does not have the voter's new address yet. That address counts as listed, but only
// against processes that come from it.
TEST(MovedVoterTest, ADiskPutBackIsRefusedForGoodWhereItsVoterAnswered) {
  const PeerAddress moved{.host = "elsewhere", .port = 1};
  TestNode leader(1, VotersUpTo(3));
  leader.WinElection();
  for (const SendRequest& begin : leader.TakeSendsOf<BeginQuorumEpochRequest>()) {
    leader.Fail(begin, SendFailure::kOther);
  }
  const auto ask = [&](uint64_t start, const PeerAddress& from, std::optional<int> offset) {
    FetchRequest request = leader.FetchFrom(2, offset);
    request.header.start = start;
    request.header.sender_address = from;
    request.max_wait_ms = 0;
    return HeaderOf(leader.Ask(request)).error;
  };
  EXPECT_EQ(ask(kFirst, moved, std::nullopt), RaftError::kNone);
  leader.RunFor(milliseconds(800));
  for (const SendRequest& begin : leader.TakeSendsOf<BeginQuorumEpochRequest>()) {
    if (begin.to.address == moved) {
      BeginQuorumEpochResponse answer{.header = leader.OkHeader(1)};
      answer.header.start = kFirst;
      leader.Respond(begin, answer);
    }
  }
  FetchRequest third = leader.FetchFrom(3);  // keeps this node the leader
  third.max_wait_ms = 0;
  leader.Ask(third);
  leader.RunFor(milliseconds(1500));
  EXPECT_EQ(ask(kSecond, VoterOf(2).address, 0), RaftError::kOtherProcess);
  EXPECT_EQ(ask(kSecond, moved, 0), RaftError::kPutBack);
}

// State that a process reported before its new address was listed also binds the next process,
// because the leader queries it again as soon as the address is listed.
TEST(MovedVoterTest, ADiskPutBackIsRefusedForGoodOnceItsVoterIsListedWhereItMoved) {
  const PeerAddress moved{.host = "controller", .port = 9002};
  TestNode leader(1, VotersUpTo(3));
  leader.WinElection();
  uint64_t running = kFirst;  // the process of voter 2, which listens at `moved` only
  const auto answer_all = [&] {
    for (const SendRequest& begin : leader.TakeSendsOf<BeginQuorumEpochRequest>()) {
      if (begin.to.address == VoterOf(2).address) {
        leader.Fail(begin, SendFailure::kOther);
        continue;
      }
      BeginQuorumEpochResponse answer{.header = leader.OkHeader(1)};
      answer.header.start = begin.to.address == moved ? running : 0;
      leader.Respond(begin, answer);
    }
  };
  const auto header_of_two = [&] {
    RequestHeader header = leader.HeaderFrom(2);
    header.start = running;
    header.sender_address = moved;
    return header;
  };
  const auto fetch = [&](std::optional<int> offset = std::nullopt) {
    FetchRequest request = leader.FetchFrom(2, offset);
    request.header = header_of_two();
    request.max_wait_ms = 0;
    return HeaderOf(leader.Ask(request)).error;
  };
  // Advances time while voter 3 fetches. Voter 2 also fetches if `fetches` is true.
  const auto pass = [&](bool fetches) {
    for (int i = 0; i < 10; ++i) {
      FetchRequest third = leader.FetchFrom(3);
      third.max_wait_ms = 0;
      leader.Ask(third);
      if (fetches) {
        EXPECT_EQ(fetch(), RaftError::kNone);
      }
      leader.RunFor(milliseconds(200));
      answer_all();
    }
  };
  pass(/*fetches=*/true);
  const RequestToken update = leader.Receive(UpdateVoterRequest{
      .header = header_of_two(), .current_leader_epoch = leader.epoch(), .address = moved});
  answer_all();  // the connection that tries the new address
  const auto reply = leader.TakeReply(update);
  ASSERT_TRUE(reply.has_value());
  ASSERT_EQ(HeaderOf(*reply).error, RaftError::kNone);
  ASSERT_EQ(leader.core().voters().Find(NodeId(2))->address, moved);
  pass(/*fetches=*/true);
  running = kSecond;
  pass(/*fetches=*/false);
  EXPECT_EQ(fetch(0), RaftError::kPutBack);
}

// The leader has restarted, and this follower knows the new process only from its responses.
TEST(CloneMetFirstTest, AFollowerKnowsTheLeaderThatHasOnlyAnswered) {
  TestNode node(1, VotersUpTo(3));
  node.Ask(VoteOf(node, kFirst, 2));
  node.Follow(2, 3);
  FetchResponse answer{.header = node.OkHeader(2)};
  answer.header.start = kSecond;
  node.Respond(node.TakeSendsOf<FetchRequest>().back(), answer);
  EXPECT_EQ(HeaderOf(node.Ask(VoteOf(node, kSecond + 1, 3))).error, RaftError::kOtherProcess);
  EXPECT_EQ(HeaderOf(node.Ask(VoteOf(node, kSecond, 3))).error, RaftError::kNone);
}

// Two processes on copies of one disk could both win the epoch (Raft §5.2).
TEST(VoterProcessVoteTest, AVoteIsGivenToOneProcessOfACandidate) {
  TestNode node(1, VotersUpTo(3));
  EXPECT_TRUE(node.AskFor<VoteResponse>(VoteOf(node, kFirst, 7)).vote_granted);
  EXPECT_TRUE(node.AskFor<VoteResponse>(VoteOf(node, kFirst, 7)).vote_granted);
  node.Advance(milliseconds(1500));
  EXPECT_FALSE(node.AskFor<VoteResponse>(VoteOf(node, kSecond, 7)).vote_granted);
  node.CrashAndRestart();
  EXPECT_FALSE(node.AskFor<VoteResponse>(VoteOf(node, kSecond, 7)).vote_granted)
      << "which of them it was is not known any more";
}

// A node that has just started knows only the first process to contact it, which may be the clone.
TEST(VoterProcessVoteTest, WhileTwoProcessesSpeakForACandidateNeitherGetsAVote) {
  TestNode node(1, VotersUpTo(3));
  VoteRequest first = VoteOf(node, kFirst, 7);
  first.pre_vote = true;
  EXPECT_TRUE(node.AskFor<VoteResponse>(first).vote_granted);
  EXPECT_EQ(HeaderOf(node.Ask(VoteOf(node, kSecond, 8))).error, RaftError::kOtherProcess);
  EXPECT_FALSE(node.AskFor<VoteResponse>(VoteOf(node, kFirst, 8)).vote_granted);
  node.Advance(milliseconds(1500));
  EXPECT_TRUE(node.AskFor<VoteResponse>(VoteOf(node, kFirst, 9)).vote_granted);
}

// --- the process that is refused ---

FetchResponse Refusal(const TestNode& node, RaftError error) {
  FetchResponse response{.header = node.OkHeader(2)};
  response.header.error = error;
  return response;
}

TEST(RefusedProcessTest, AProcessThatMayBeASecondNeitherVotesNorCampaigns) {
  TestNode node(1, VotersUpTo(3));
  node.Follow(2, 1);
  const auto fetches = node.TakeSendsOf<FetchRequest>();
  node.Respond(fetches.back(), Refusal(node, RaftError::kOtherProcess));
  EXPECT_FALSE(node.AskFor<VoteResponse>(VoteFrom(node, 3, 2, {Offset(9), Epoch(1)})).vote_granted);
  node.RunFor(milliseconds(1400));
  EXPECT_TRUE(node.TakeSendsOf<VoteRequest>().empty());
  node.RunFor(milliseconds(2000));
  EXPECT_FALSE(node.TakeSendsOf<VoteRequest>().empty()) << "nobody refuses it any more";
}

TEST(RefusedProcessTest, ACloneWritesItDownAndDoesNothingAnyMore) {
  for (const RaftError error : {RaftError::kCloned, RaftError::kPutBack}) {
    TestNode node(1, VotersUpTo(3));
    node.Follow(2, 1);
    const auto fetches = node.TakeSendsOf<FetchRequest>();
    node.auto_sync = false;
    node.Respond(fetches.back(), Refusal(node, error));
    EXPECT_EQ(node.retired(), std::nullopt) << "the disk does not know it yet";
    node.Sync();
    const Retirement why = error == RaftError::kCloned ? Retirement::kCloned : Retirement::kPutBack;
    EXPECT_EQ(node.retired(), why);
    EXPECT_EQ(node.disk().retirement, why);
    EXPECT_EQ(node.core().NextDeadline(), kNever);
    node.Ask(VoteFrom(node, 3, 2, {Offset(9), Epoch(1)}));
    EXPECT_EQ(node.Describe().voted_key, std::nullopt);
    EXPECT_TRUE(node.TakeSends().empty());
  }
}

// A leader cannot be the clone, because a majority counts it.
TEST(RefusedProcessTest, ALeaderDoesNotBelieveThatItIsAClone) {
  TestNode node(1, VotersUpTo(3));
  node.WinElection();
  BeginQuorumEpochResponse refusal{.header = node.OkHeader()};
  refusal.header.error = RaftError::kCloned;
  node.Respond(node.TakeSendsOf<BeginQuorumEpochRequest>().at(0), refusal);
  EXPECT_EQ(node.retired(), std::nullopt);
  EXPECT_EQ(node.role(), Role::kLeader);
}

// --- whole clusters ---

TEST(ClonedDiskTest, ACloneOfAnyVoterIsNoticedAndChangesNothing) {
  for (const int original : {1, 2, 3}) {
    TestCluster cluster(3);
    const int leader = cluster.RunUntilLeader().value();
    cluster.Append(leader, "x");
    cluster.RunFor(milliseconds(1000));
    const Epoch epoch = cluster.node(leader).epoch();
    TestNode& clone = cluster.AddClone(7, original);
    EXPECT_TRUE(cluster.RunUntil([&] { return clone.retired().has_value(); }, milliseconds(3000)))
        << original;
    EXPECT_EQ(clone.retired(), Retirement::kCloned);
    cluster.Crash(7);
    cluster.RunFor(milliseconds(5000));
    EXPECT_EQ(cluster.node(leader).epoch(), epoch) << original;
    EXPECT_TRUE(cluster.node(original).has_trace(RaftTraceKind::kCloneOfSelf)) << original;
  }
}

TEST(ClonedDiskTest, ACopyOfAllDisksDoesNotDisturbTheQuorum) {
  TestCluster cluster(3);
  const int leader = cluster.RunUntilLeader().value();
  cluster.RunFor(milliseconds(1000));
  const Epoch epoch = cluster.node(leader).epoch();
  for (const int id : {1, 2, 3}) {
    cluster.AddClone(10 + id, id);
  }
  EXPECT_TRUE(cluster.RunUntil(
      [&] {
        return cluster.node(11).retired() && cluster.node(12).retired() &&
               cluster.node(13).retired();
      },
      milliseconds(3000)));
  cluster.Append(leader, "x");
  cluster.RunFor(milliseconds(1000));
  EXPECT_EQ(cluster.node(leader).epoch(), epoch);
  EXPECT_EQ(cluster.node(leader).core().high_watermark(),
            cluster.node(leader).core().log_end_offset());
}

TEST(ClonedDiskTest, AFollowerThatIsStartedAgainCountsAtOnce) {
  TestCluster cluster(3);
  const int leader = cluster.RunUntilLeader().value();
  cluster.RunFor(milliseconds(1000));
  const int other = leader % 3 + 1;
  cluster.Crash(other % 3 + 1);
  cluster.Crash(other);
  cluster.Restart(other);
  cluster.Append(leader, "x");
  EXPECT_TRUE(cluster.RunUntil(
      [&] {
        return cluster.node(leader).core().high_watermark() ==
               cluster.node(leader).core().log_end_offset();
      },
      milliseconds(200)));
}

}  // namespace
}  // namespace kvorum::raft
