// Linearizable reads by fetch rounds (raft rule C6; Raft §8, thesis §6.4).

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

#include "server/raft/raft_state.h"
#include "tests/protocol/raft_cluster.h"
#include "tests/protocol/raft_harness.h"

namespace kvorum::raft {
namespace {

using ::testing::IsEmpty;
using ::testing::SizeIs;

void Read(TestNode& node, uint64_t token) {
  node.Step(ConfirmLeadership{.token = ReadToken(token)});
}

FetchRequest Echo(const TestNode& node, int peer, uint64_t round) {
  FetchRequest fetch = node.FetchFrom(peer);
  fetch.round = round;
  return fetch;
}

// A leader of three with its epoch committed.
TestNode CommittedLeader() {
  TestNode node(1, VotersUpTo(3));
  node.WinElection();
  node.Receive(node.FetchFrom(2));
  node.Receive(node.FetchFrom(3));
  node.TakeReplies();
  return node;
}

TEST(ReadsTest, ReadWaitsForAMajorityToEchoARoundThatBeganAfterIt) {
  TestNode node = CommittedLeader();
  Read(node, 1);
  EXPECT_THAT(node.TakeReads(), IsEmpty());
  const uint64_t round = node.core().state().round;
  node.Receive(Echo(node, 2, round - 1));  // of before
  EXPECT_THAT(node.TakeReads(), IsEmpty());
  node.Receive(Echo(node, 2, round));
  const auto reads = node.TakeReads();
  ASSERT_THAT(reads, SizeIs(1));
  EXPECT_TRUE(reads[0].confirmed);
  EXPECT_EQ(reads[0].read_offset, Offset(2));
}

TEST(ReadsTest, NewRoundWakesWaitingFetchesOfVoters) {
  TestNode node = CommittedLeader();
  const RequestToken voter = node.Receive(node.FetchFrom(2));
  const RequestToken observer = node.Receive(node.FetchFrom(9));
  ASSERT_FALSE(node.TakeReply(voter).has_value());
  Read(node, 1);
  const auto answer = node.TakeReply(voter);
  ASSERT_TRUE(answer.has_value());
  EXPECT_EQ(std::get<FetchResponse>(*answer).round, 1u);
  EXPECT_FALSE(node.TakeReply(observer).has_value());
}

// Confirms one read through voter 2. Returns the parked fetches of the voters 2 and 3.
std::pair<RequestToken, RequestToken> ConfirmThroughVoter2(TestNode& node) {
  Read(node, 1);
  const RequestToken first = node.Receive(Echo(node, 2, 1));
  const RequestToken spare = node.Receive(Echo(node, 3, 1));
  EXPECT_THAT(node.TakeReads(), SizeIs(1));
  return {first, spare};
}

TEST(ReadsTest, RoundSkipsTheVoterThatThePreviousOneDidNotNeed) {
  TestNode node = CommittedLeader();
  const auto [first, spare] = ConfirmThroughVoter2(node);
  Read(node, 2);
  EXPECT_TRUE(node.TakeReply(first).has_value());
  node.Receive(Echo(node, 2, 2));
  EXPECT_THAT(node.TakeReads(), SizeIs(1));
  node.RunFor(kSpareRoundDelay);
  EXPECT_FALSE(node.TakeReply(spare).has_value());
}

TEST(ReadsTest, SpareVoterTakesOverFromOneThatFails) {
  TestNode node = CommittedLeader();
  const auto [first, spare] = ConfirmThroughVoter2(node);
  Read(node, 2);
  EXPECT_FALSE(node.TakeReply(spare).has_value());
  node.RunFor(kSpareRoundDelay);
  EXPECT_TRUE(node.TakeReply(spare).has_value());
  const RequestToken next = node.Receive(Echo(node, 3, 2));
  EXPECT_THAT(node.TakeReads(), SizeIs(1));
  Read(node, 3);
  EXPECT_TRUE(node.TakeReply(next).has_value());
}

TEST(ReadsTest, ReadsDuringARoundShareTheNextOne) {
  TestNode node = CommittedLeader();
  Read(node, 1);
  Read(node, 2);
  Read(node, 3);
  EXPECT_EQ(node.core().state().round, 1u);
  node.Receive(Echo(node, 2, 1));
  EXPECT_THAT(node.TakeReads(), SizeIs(1));
  EXPECT_EQ(node.core().state().round, 2u);
  node.Receive(Echo(node, 3, 2));
  EXPECT_THAT(node.TakeReads(), SizeIs(2));
}

// Mutant R05: the new leader does not yet know what older leaders committed.
TEST(ReadsTest, ReadWaitsForARecordOfTheOwnEpochToBeCommitted) {
  TestNode node(1, VotersUpTo(3));
  node.WinElection();
  Read(node, 1);
  FetchRequest echo = node.FetchFrom(2, 0);
  echo.round = 1;
  node.Receive(echo);
  EXPECT_THAT(node.TakeReads(), IsEmpty());
  node.Receive(Echo(node, 2, 1));
  const auto reads = node.TakeReads();
  ASSERT_THAT(reads, SizeIs(1));
  EXPECT_EQ(reads[0].read_offset, Offset(2));
}

TEST(ReadsTest, EchoesOfObserversDoNotCount) {
  TestNode node = CommittedLeader();
  Read(node, 1);
  node.Receive(Echo(node, 9, 1));
  FetchRequest wiped = Echo(node, 2, 1);
  wiped.header.sender = KeyOf(2, /*disk=*/5);
  node.Receive(wiped);
  EXPECT_THAT(node.TakeReads(), IsEmpty());
}

TEST(ReadsTest, RoundThatWasNeverGivenOutIsNoEcho) {
  TestNode node = CommittedLeader();
  node.Receive(Echo(node, 2, 1000));
  Read(node, 1);
  EXPECT_THAT(node.TakeReads(), IsEmpty());
}

TEST(ReadsTest, LosingTheLeadershipFailsTheReads) {
  TestNode node = CommittedLeader();
  Read(node, 1);
  node.Follow(2, node.epoch().value() + 1);
  const auto reads = node.TakeReads();
  ASSERT_THAT(reads, SizeIs(1));
  EXPECT_FALSE(reads[0].confirmed);
}

TEST(ReadsTest, FollowerRefuses) {
  TestNode node(1, VotersUpTo(3));
  Read(node, 1);
  EXPECT_FALSE(node.TakeReads().at(0).confirmed);
}

TEST(ReadsTest, TooManyWaitingReadsAreRefused) {
  TestNode node = CommittedLeader();
  for (uint64_t token = 0; token < 10'000; ++token) {
    Read(node, token);
  }
  EXPECT_THAT(node.TakeReads(), IsEmpty());
  Read(node, 10'000);
  const auto reads = node.TakeReads();
  ASSERT_THAT(reads, SizeIs(1));
  EXPECT_FALSE(reads[0].confirmed);
}

TEST(ReadsTest, OneVoterConfirmsAtOnce) {
  TestNode node(1, VotersUpTo(1));
  node.FireTimer();
  Read(node, 1);
  EXPECT_TRUE(node.TakeReads().at(0).confirmed);
}

// Mutant R06: rounds of an earlier leadership never confirm one of a later.
TEST(ReadsTest, RoundsGrowAcrossLeadershipsOfAProcess) {
  TestNode node = CommittedLeader();
  Read(node, 1);
  node.Follow(2, node.epoch().value() + 1);
  node.TakeReads();
  node.TakeSends();
  node.WinElection();
  Read(node, 2);
  EXPECT_EQ(node.core().state().round, 2u);
  node.Receive(Echo(node, 2, 1));
  EXPECT_THAT(node.TakeReads(), IsEmpty());
  node.Receive(Echo(node, 2, 2));
  EXPECT_THAT(node.TakeReads(), SizeIs(1));
}

// A leader whose followers have fetched, each as the process whose start is its id.
TestNode LeaderOfProcesses(int size, bool is_committed = true) {
  TestNode node(1, VotersUpTo(size));
  node.WinElection();
  for (int peer = 2; peer <= size; ++peer) {
    FetchRequest fetch = node.FetchFrom(peer);
    fetch.header.start = peer;
    if (!is_committed) {
      fetch.fetch_offset = Offset(0);
      fetch.last_fetched_epoch = Epoch(0);
    }
    node.Receive(fetch);
  }
  return node;
}

AskingFollower FollowerOf(const TestNode& node, int peer) {
  return {.key = node.FetchFrom(peer).header.sender,
          .start = static_cast<uint64_t>(peer),
          .epoch = node.epoch()};
}

std::vector<ReadConfirmed> AskFor(TestNode& node, const AskingFollower& follower) {
  node.Step(ConfirmLeadership{.token = ReadToken(1), .follower = follower});
  return node.TakeReads();
}

TEST(ReadsTest, AskingFollowerAndLeaderOfThreeConfirmWithoutARound) {
  TestNode node = LeaderOfProcesses(3);
  const uint64_t round = node.core().state().round;
  const auto reads = AskFor(node, FollowerOf(node, 2));
  ASSERT_THAT(reads, SizeIs(1));
  EXPECT_TRUE(reads[0].confirmed);
  EXPECT_EQ(reads[0].read_offset, Offset(2));
  EXPECT_EQ(node.core().state().round, round);
}

TEST(ReadsTest, AskingFollowerIsNoMajorityOfFour) {
  TestNode node = LeaderOfProcesses(4);
  EXPECT_THAT(AskFor(node, FollowerOf(node, 2)), IsEmpty());
}

TEST(ReadsTest, AskingFollowerWaitsForTheEpochsFirstCommit) {
  TestNode node = LeaderOfProcesses(3, /*is_committed=*/false);
  EXPECT_THAT(AskFor(node, FollowerOf(node, 2)), IsEmpty());
}

TEST(ReadsTest, AskingFollowerMustBeAVotersProcessInThisEpoch) {
  TestNode node = LeaderOfProcesses(3);
  std::vector<AskingFollower> others(5, FollowerOf(node, 2));
  others[0].epoch = Epoch(node.epoch().value() + 1);
  others[1].start = 77;
  others[2].start = 0;
  others[3] = FollowerOf(node, 9);
  others[4] = FollowerOf(node, 1);
  for (const AskingFollower& other : others) {
    EXPECT_THAT(AskFor(node, other), IsEmpty()) << &other - others.data();
  }
}

TEST(ReadsTest, DeposedLeaderThatDoesNotKnowItConfirmsNothing) {
  TestCluster cluster(3);
  const int old = cluster.RunUntilLeader().value();
  cluster.RunFor(milliseconds(500));
  cluster.Isolate(old);
  cluster.Step(old, ConfirmLeadership{.token = ReadToken(1)});
  cluster.RunFor(milliseconds(3000));
  const auto reads = cluster.node(old).TakeReads();
  ASSERT_THAT(reads, SizeIs(1));
  EXPECT_FALSE(reads[0].confirmed);
}

TEST(ReadsTest, ReadTakesOneRoundTrip) {
  TestCluster cluster(3);
  const int leader = cluster.RunUntilLeader().value();
  cluster.RunFor(milliseconds(700));
  const TimePoint asked = cluster.now();
  cluster.Step(leader, ConfirmLeadership{.token = ReadToken(1)});
  cluster.DeliverAll();
  const auto reads = cluster.node(leader).TakeReads();
  ASSERT_THAT(reads, SizeIs(1));
  EXPECT_TRUE(reads[0].confirmed);
  EXPECT_EQ(cluster.now(), asked);
}

}  // namespace
}  // namespace kvorum::raft
