#include "server/publish/starting_point.h"

#include <gtest/gtest.h>

#include <memory>

#include "tests/unit/publish/fakes.h"

namespace kvorum::publish {
namespace {

using Kind = StartingPoint::Kind;

class StartingPointTest : public testing::Test {
 protected:
  void Commit(const CommittedUpdate& update) {
    state->OnCommit(update);
    state->OnImage(history.image());
  }
  // Commits one record per batch, so that every offset is a valid starting point.
  void CommitOneByOne(int count) {
    for (int i = 0; i < count; ++i) {
      Commit(history.AddNext(50));
    }
  }

  StartingPoint At(int64_t offset, int32_t epoch = 1, int64_t max_lag = 0) const {
    return FindStartingPoint({false, {Offset(offset), Epoch(epoch)}, false}, *state, nullptr,
                             max_lag);
  }

  CommittedHistory history;
  PublisherConfig config;
  std::unique_ptr<CommittedState> state = std::make_unique<CommittedState>(config);
};

TEST_F(StartingPointTest, WhoHasNothingGetsTheStateAndNoReset) {
  CommitOneByOne(3);
  const StartingPoint start = FindStartingPoint({true, {}, false}, *state, nullptr, 0);
  EXPECT_EQ(start.kind, Kind::kSnapshot);
  EXPECT_FALSE(start.reset.has_value());
}

TEST_F(StartingPointTest, WhoHasAPrefixOfTheLogGoesOnFromThere) {
  config.tail_max_bytes = 500;
  state = std::make_unique<CommittedState>(config);
  CommitOneByOne(30);
  EXPECT_EQ(At(30).kind, Kind::kInRing);
  EXPECT_EQ(At(29).kind, Kind::kInRing);
  EXPECT_EQ(At(2).kind, Kind::kInLog) << "whether it is one, the log knows";
  EXPECT_EQ(At(31).kind, Kind::kAhead);
}

TEST_F(StartingPointTest, WhatIsNoPrefixOfTheLogIsReplaced) {
  CommitOneByOne(3);
  Commit(history.AddPuts(2, 10));
  for (const StartingPoint& start : {At(2, 7), At(4)}) {
    ASSERT_EQ(start.kind, Kind::kSnapshot);
    EXPECT_EQ(start.reset->reason(), v1::Reset::REASON_DIVERGED);
  }
}

TEST_F(StartingPointTest, FromTooFarBehindASnapshotIsSooner) {
  CommitOneByOne(30);
  EXPECT_EQ(At(20, 1, 10).kind, Kind::kInRing);
  const StartingPoint start = At(19, 1, 10);
  ASSERT_EQ(start.kind, Kind::kSnapshot);
  EXPECT_EQ(start.reset->reason(), v1::Reset::REASON_COMPACTED);
}

TEST_F(StartingPointTest, WhatAnotherFilterMadeIsReplaced) {
  CommitOneByOne(3);
  const ResumeState has{false, history.end(), true};
  for (const CommittedTail* ring : {static_cast<const CommittedTail*>(nullptr), &state->tail()}) {
    const StartingPoint start = FindStartingPoint(has, *state, ring, 0);
    ASSERT_EQ(start.kind, Kind::kSnapshot);
    EXPECT_EQ(start.reset->reason(), v1::Reset::REASON_FILTER);
  }
}

TEST_F(StartingPointTest, AFilteredStreamReadsTheLogBelowItsRing) {
  CommitOneByOne(3);
  CommittedTail ring(1000);
  ring.ResetTo({Offset(2), Epoch(1)});
  const auto at = [&](int64_t offset) {
    return FindStartingPoint({false, {Offset(offset), Epoch(1)}, false}, *state, &ring, 0);
  };
  EXPECT_EQ(at(2).kind, Kind::kInRing);
  EXPECT_EQ(at(1).kind, Kind::kInLog);
  const StartingPoint diverged =
      FindStartingPoint({false, {Offset(1), Epoch(7)}, false}, *state, &ring, 0);
  ASSERT_EQ(diverged.kind, Kind::kSnapshot);
  EXPECT_EQ(diverged.reset->reason(), v1::Reset::REASON_DIVERGED);
}

}  // namespace
}  // namespace kvorum::publish
