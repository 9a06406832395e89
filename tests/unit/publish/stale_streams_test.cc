// Streams of a node that is stale or superseded.
#include <gtest/gtest.h>

#include <chrono>

#include "server/base/errors.h"
#include "tests/unit/publish/publisher_fixture.h"

namespace kvorum::publish {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class StaleStreamsTest : public PublisherFixture {
 protected:
  // Lets time pass while the subscriber takes every message.
  void ReadFor(Duration length, CheckingSink& sink, SubscriptionId id) {
    for (const TimePoint end = now + length; now < end;) {
      RunTimersFor(milliseconds(50));
      TakeAll(sink, id);
    }
  }
};

TEST_F(StaleStreamsTest, EndsAStreamWhenTheLeaseExpiresWithoutAnyEventFromTheNode) {
  config.bookmark_interval = seconds(60);
  PublishSome(1);
  LeadBy(publisher(), 2, "leader:9000");
  publisher().OnFreshness({.stale_at = now + seconds(3)});
  CheckingSink sink(history);
  const SubscriptionId id = Subscribe(sink);
  ReadFor(milliseconds(2950), sink, id);
  EXPECT_EQ(sink.Count(Case::kGoAway), 0);
  ReadFor(milliseconds(50), sink, id);
  EXPECT_EQ(sink.go_away.hint(), "leader:9000");
  EXPECT_EQ(sink.closed, absl::OkStatus());
}

TEST_F(StaleStreamsTest, KeepsAStreamWhileTheLeaseIsRenewed) {
  PublishSome(1);
  CheckingSink sink(history);
  const SubscriptionId id = Subscribe(sink);
  for (int i = 0; i < 5; ++i) {
    publisher().OnFreshness({.stale_at = now + seconds(3)});
    ReadFor(seconds(2), sink, id);
  }
  EXPECT_EQ(sink.Count(Case::kGoAway), 0);
  EXPECT_EQ(sink.Count(Case::kBookmark), 10);
}

TEST_F(StaleStreamsTest, PacesASubscriberThatReconnectsAndSendsItNoBookmark) {
  config.bookmark_interval = milliseconds(100);
  PublishSome(1);
  publisher().OnFreshness({.stale_at = now});
  CheckingSink sink(history, MakePosition(history.end().offset, history.end().epoch));
  const SubscriptionId id = Subscribe(sink);
  ReadFor(milliseconds(450), sink, id);
  EXPECT_EQ(sink.Count(Case::kGoAway), 0);
  ReadFor(milliseconds(150), sink, id);
  EXPECT_EQ(sink.Count(Case::kGoAway), 1);
  EXPECT_EQ(sink.Count(Case::kBookmark), 0);
}

TEST_F(StaleStreamsTest, FinishesTheSnapshotOfASlowSubscriberBeforeGoAway) {
  config.max_message_bytes = 2000;
  PublishControl();
  PublishPuts(90, 150);
  publisher().OnFreshness({.stale_at = now});
  CheckingSink sink(history);
  const SubscriptionId id = Subscribe(sink);
  RunTimersFor(seconds(5));
  TakeAll(sink, id);
  EXPECT_EQ(sink.Count(Case::kSnapshotEnd), 1);
  EXPECT_EQ(sink.position, history.end().offset);
  EXPECT_EQ(sink.Count(Case::kGoAway), 1);
  EXPECT_EQ(sink.Count(Case::kBookmark), 0);
}

TEST_F(StaleStreamsTest, FinishesALogReadBeforeGoAway) {
  config.tail_max_bytes = 1000;
  PublishSome(1);
  const OffsetAndEpoch start = history.end();
  for (int i = 0; i < 50; ++i) {
    PublishPuts(1, 100);
  }
  publisher().OnFreshness({.stale_at = now});
  CheckingSink sink(history, MakePosition(start.offset, start.epoch));
  const SubscriptionId id = Subscribe(sink);
  RunTimersFor(seconds(2));
  TakeAll(sink, id);
  EXPECT_GE(log.reads, 1);
  EXPECT_EQ(sink.position, history.end().offset);
  EXPECT_EQ(sink.Count(Case::kGoAway), 1);
}

TEST_F(StaleStreamsTest, DoesNotMakeASubscriberOfAnotherGenerationDropItsPosition) {
  PublishSome(1);
  publisher().OnFreshness({.stale_at = now});
  CheckingSink sink(history, MakePosition(Offset(1), Epoch(1)));
  sink.request.mutable_resume_from()->set_generation(kGeneration + 1);
  Subscribe(sink);
  EXPECT_EQ(ReasonOf(sink), ErrorReason::LEADER_NOT_AVAILABLE);
}

TEST_F(StaleStreamsTest, ASupersededNodeSendsNoState) {
  PublishSome(1);
  publisher().OnFreshness({.stale_at = now, .is_superseded = true});
  CheckingSink sink(history);
  Subscribe(sink);
  EXPECT_EQ(sink.closed, SupersededError());
  EXPECT_EQ(sink.deliveries, 0);
}

}  // namespace
}  // namespace kvorum::publish
