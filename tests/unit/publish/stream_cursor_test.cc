// Tests a cursor in isolation. The test plays the parts of both the sink and the log.
#include "server/publish/stream_cursor.h"

#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/unit/publish/fakes.h"

namespace kvorum::publish {
namespace {

using Need = StreamCursor::Need;

class StreamCursorTest : public testing::Test {
 protected:
  StreamCursorTest() {
    config.cluster_id = kClusterId;
    config.generation = kGeneration;
    config.node_id = NodeId(1);
  }

  CommittedState& state() {
    if (state_ == nullptr) {
      state_ = std::make_unique<CommittedState>(config);
    }
    return *state_;
  }
  void CommitOneByOne(int count) {
    for (int i = 0; i < count; ++i) {
      state().OnCommit(history.AddNext(50));
    }
    state().OnImage(history.image());
  }
  StreamCursor Begin() { return StreamCursor(config, state(), {true, {}, false}, nullptr); }
  StreamCursor BeginAt(int64_t offset) {
    return StreamCursor(config, state(), {false, {Offset(offset), Epoch(1)}, false}, nullptr);
  }

  // Returns the next message with one letter per update (Hello, Snapshot, End, Commit, Bookmark,
  // Reset, GoAway), or an empty string if there is none.
  std::string Next(StreamCursor& cursor) {
    MessageBuilder message(config.max_message_bytes);
    need = cursor.Fill(message);
    const v1::SubscribeResponse response = Decode(message.delivery());
    std::string letters;
    for (const v1::MetadataUpdate& update : response.updates()) {
      letters += " HSECBRG"[update.update_case()];
    }
    return letters;
  }

  PublisherConfig config;
  CommittedHistory history;
  Need need = Need::kNothing;

 private:
  std::unique_ptr<CommittedState> state_;
};

TEST_F(StreamCursorTest, BeginsWithTheStateAndGoesOnWithCommits) {
  StreamCursor cursor = Begin();
  EXPECT_EQ(Next(cursor), "") << "nobody knows yet what is committed";
  EXPECT_TRUE(cursor.is_locating());
  CommitOneByOne(2);
  EXPECT_EQ(Next(cursor), "HSE");
  EXPECT_EQ(cursor.position(), history.end());
  EXPECT_EQ(Next(cursor), "");
  CommitOneByOne(3);
  EXPECT_EQ(Next(cursor), "CCC");
}

TEST_F(StreamCursorTest, ASnapshotIsOfTheMomentItBegan) {
  config.max_message_bytes = 500;
  CommitOneByOne(20);
  StreamCursor cursor = Begin();
  std::string said = Next(cursor);
  CommitOneByOne(1);
  while (cursor.position() != history.end()) {
    said += Next(cursor);
  }
  EXPECT_EQ(said.substr(0, 2), "HS");
  EXPECT_EQ(said.substr(said.find('E')), "EC");
}

TEST_F(StreamCursorTest, AsksForCommitsThatTheRingNoLongerHas) {
  config.tail_max_bytes = 500;
  CommitOneByOne(30);
  StreamCursor cursor = BeginAt(3);
  EXPECT_EQ(Next(cursor), "");
  EXPECT_EQ(need, Need::kLog);
  EXPECT_EQ(Next(cursor), "") << "it waits";
  EXPECT_EQ(need, Need::kNothing);
  cursor.OnLogRead({history.batches()[3], history.batches()[4]});
  EXPECT_EQ(Next(cursor), "HCC");
  EXPECT_EQ(cursor.position().offset, Offset(5));
  EXPECT_EQ(need, Need::kLog) << "the ring begins further on";
  cursor.OnDiscarded("gone");
  EXPECT_EQ(Next(cursor), "RSE");
  EXPECT_EQ(cursor.position(), history.end());
}

TEST_F(StreamCursorTest, ALeaderAsksOnceWhetherSoMuchIsCommitted) {
  CommitOneByOne(2);
  StreamCursor cursor = BeginAt(5);
  EXPECT_EQ(Next(cursor), "");
  EXPECT_EQ(need, Need::kNothing) << "only the leader can tell";
  state().OnLeader({config.node_id, Epoch(1), Offset(2), ""});
  EXPECT_EQ(Next(cursor), "");
  EXPECT_EQ(need, Need::kCommittedEnd);
  EXPECT_EQ(Next(cursor), "");
  EXPECT_EQ(need, Need::kNothing);
  cursor.OnCommittedEndTold();
  EXPECT_EQ(Next(cursor), "");
  EXPECT_EQ(need, Need::kCommittedEnd);
}

TEST_F(StreamCursorTest, ABookmarkRidesWithCommitsOrGoesAloneAtTheSecondTick) {
  CommitOneByOne(1);
  StreamCursor cursor = Begin();
  Next(cursor);
  cursor.OnBookmarkTick();
  EXPECT_EQ(Next(cursor), "");
  CommitOneByOne(1);
  EXPECT_EQ(Next(cursor), "BC");
  cursor.OnBookmarkTick();
  cursor.OnBookmarkTick();
  EXPECT_EQ(Next(cursor), "B");
}

TEST_F(StreamCursorTest, SharesItsPlaceBetweenCommitsOnly) {
  config.max_message_bytes = 300;
  CommitOneByOne(1);
  StreamCursor cursor = Begin();
  EXPECT_FALSE(cursor.plain_place().has_value());
  Next(cursor);
  ASSERT_TRUE(cursor.plain_place().has_value());
  EXPECT_EQ(cursor.plain_place()->position, history.end());
  state().OnCommit(history.AddPuts(9, 100));
  state().OnImage(history.image());
  Next(cursor);
  EXPECT_FALSE(cursor.plain_place().has_value()) << "it is between the parts of a large commit";
}

TEST_F(StreamCursorTest, SaysItsLastWordAfterWhatItOwes) {
  CommitOneByOne(1);
  StreamCursor cursor = Begin();
  v1::MetadataUpdate last;
  last.mutable_go_away();
  cursor.FinishWith(EncodeUpdate(last));
  EXPECT_FALSE(cursor.is_done());
  EXPECT_EQ(Next(cursor), "G");
  EXPECT_TRUE(cursor.is_done());
  EXPECT_EQ(Next(cursor), "");
}

TEST_F(StreamCursorTest, WhatIsAbandonedHoldsNothingAndKeepsItsPosition) {
  CommitOneByOne(2);
  StreamCursor cursor = BeginAt(1);
  std::weak_ptr<const MetadataImage> image = history.image();
  StreamCursor with_snapshot = Begin();
  for (StreamCursor* each : {&cursor, &with_snapshot}) {
    each->Abandon(TimePoint{});
    EXPECT_TRUE(each->is_done());
    EXPECT_EQ(Next(*each), "");
  }
  EXPECT_EQ(cursor.position().offset, Offset(1));
  EXPECT_EQ(image.use_count(), 1) << "the history's own";
}

}  // namespace
}  // namespace kvorum::publish
