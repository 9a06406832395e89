// Streams that skip empty commits, and the ways in which a watch can begin.
#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "tests/unit/publish/viewer_fixture.h"

namespace kvorum::publish {
namespace {

class WatchStreamsTest : public StreamRightsTest {
 protected:
  // Also checks that the positions of commits and bookmarks are contiguous.
  struct Watcher : Viewer {
    void Deliver(const Delivery& delivery) override {
      Viewer::Deliver(delivery);
      ++messages;
      const v1::SubscribeResponse response = Decode(delivery);
      for (const v1::MetadataUpdate& update : response.updates()) {
        if (update.has_hello()) {
          offset = update.hello().start().offset();
        } else if (update.has_commit()) {
          EXPECT_EQ(update.commit().from(), offset);
          offset = update.commit().to().offset();
          ++commits;
        } else if (update.has_bookmark()) {
          EXPECT_EQ(update.bookmark().position().offset(), offset);
        }
      }
    }

    SubscriptionId id;
    int messages = 0;
    int commits = 0;
    int64_t offset = -1;
  };

  WatchStreamsTest() { config.access = {}; }

  Watcher& Prepare(const std::string& prefix) {
    Watcher& watcher = watchers_.emplace_back();
    watcher.request.mutable_filter()->add_kinds("entry");
    watcher.request.mutable_filter()->add_entries()->set_prefix(prefix);
    watcher.request.set_skip_empty_commits(true);
    return watcher;
  }
  Watcher& Begin(Watcher& watcher, const CallerPtr& caller = nullptr) {
    watcher.id = View(watcher, caller);
    return watcher;
  }
  void Drain(Watcher& watcher) { TakeAllOf(watcher, watcher.id); }
  int64_t end() const { return history.end().offset.value(); }

  std::deque<Watcher> watchers_;
};

TEST_F(WatchStreamsTest, CommitVisitsOnlyTheWatchesThatItMatches) {
  config.max_filters = 1;
  PublishThings();
  for (int i = 0; i < 20; ++i) {
    Begin(Prepare(fmt::format("idle/{}/", i)));
  }
  PublishPut("other");
  EXPECT_EQ(publisher().awake_count(), 0U);
  PublishPut("idle/7/k");
  PublishPut("other");
  for (size_t i = 0; i < watchers_.size(); ++i) {
    EXPECT_EQ(watchers_[i].messages, i == 7 ? 2 : 1) << i;
  }
  EXPECT_EQ(watchers_[7].last_key, "idle/7/k");
}

TEST_F(WatchStreamsTest, OneEmptyCommitPrecedesABookmarkAndTheEnd) {
  PublishThings();
  Watcher& watcher = Begin(Prepare("idle/"));
  for (int round = 1; round <= 12; ++round) {
    PublishPuts(1);
    PublishPuts(1);
    RunTimersFor(config.bookmark_interval);
    Drain(watcher);
    EXPECT_EQ(watcher.commits, round);
    EXPECT_EQ(watcher.offset, end());
  }
  PublishPuts(1);
  publisher().BeginShutdown(now);
  EXPECT_TRUE(watcher.is_sent_away);
  EXPECT_EQ(watcher.offset, end());
  EXPECT_EQ(log.reads, 0);
}

TEST_F(WatchStreamsTest, StreamThatWaitsForPositionsCanShareTheFilter) {
  PublishThings();
  Watcher& quiet = Begin(Prepare("idle/"));
  PublishPuts(1);
  Watcher& eager = Prepare("idle/");
  eager.request.set_skip_empty_commits(false);
  Begin(eager);
  PublishPuts(1);
  Drain(quiet);
  EXPECT_EQ(eager.offset, end());
  publisher().OnClosed(eager.id);
  const int messages = quiet.messages;
  PublishPuts(1);
  EXPECT_EQ(quiet.messages, messages);
  EXPECT_EQ(log.reads, 0);
}

TEST_F(WatchStreamsTest, LagStartsAtTheFirstUnsentMatch) {
  config.max_lag = 10;
  PublishThings();
  Watcher& watcher = Begin(Prepare("idle/"));
  PublishPuts(50);
  EXPECT_EQ(publisher().max_lag(), 0);
  PublishPut("idle/first");
  EXPECT_EQ(watcher.last_key, "idle/first");
  PublishPut("idle/unsent");
  PublishPuts(5);
  EXPECT_EQ(publisher().max_lag(), 6);
  PublishPuts(5);
  Drain(watcher);
  EXPECT_EQ(GetErrorReason(watcher.closed.value_or(absl::OkStatus())), ErrorReason::CLASS_SHED);
}

TEST_F(WatchStreamsTest, SleepingWatchGetsNothingAfterItsPermissionIsRevoked) {
  config.access = {Authorization::kOn, &refusals};
  PublishThings();
  v1::AclBinding binding =
      AllowUser("alice", v1::ACL_OPERATION_READ, v1::ACL_RESOURCE_TYPE_ENTRY, "*");
  PublishAcls({binding});
  Watcher& matched = Begin(Prepare("matched/"), UserCaller("alice"));
  Watcher& idle = Begin(Prepare("idle/"), UserCaller("alice"));
  PublishPuts(1);
  binding.set_permission(v1::ACL_PERMISSION_DENY);
  PublishAcls({binding});
  PublishPut("matched/secret");
  EXPECT_EQ(matched.entries, 0);
  EXPECT_TRUE(matched.closed.has_value());
  RunTimersFor(config.bookmark_interval);
  PublishPuts(1);
  EXPECT_TRUE(idle.closed.has_value());
}

TEST_F(WatchStreamsTest, WatchBeginsAtThePositionOfARead) {
  PublishThings();
  PublishPut("jobs/listed");
  Watcher& watcher = Prepare("jobs/");
  *watcher.request.mutable_resume_from() = MakePosition(history.end().offset, history.end().epoch);
  watcher.request.set_resume_any_filter(true);
  PublishPut("jobs/later");
  Begin(watcher);
  EXPECT_FALSE(watcher.is_reset);
  EXPECT_EQ(watcher.entries, 1);
  EXPECT_EQ(watcher.last_key, "jobs/later");
}

TEST_F(WatchStreamsTest, LinearizableStartWaitsForTheConfirmedEnd) {
  PublishThings();
  log.confirmed_end = history.end().offset + 1;
  Watcher& watcher = Prepare("own/");
  watcher.request.mutable_start();
  Begin(watcher);
  EXPECT_EQ(watcher.messages, 0);
  PublishPut("own/write");
  EXPECT_TRUE(watcher.hello.snapshot_follows());
  EXPECT_EQ(watcher.last_key, "own/write");
}

TEST_F(WatchStreamsTest, LinearizableStartFailsIfTheLeaderRefusesOrHangs) {
  PublishThings();
  Watcher& refused = Prepare("k");
  refused.request.mutable_start();
  Begin(refused);
  Watcher& unanswered = Prepare("k");
  unanswered.request.mutable_start();
  publisher().Subscribe(now, unanswered.request, unanswered);
  RunTimersFor(config.confirm_timeout + config.bookmark_interval);
  for (const Watcher* watcher : {&refused, &unanswered}) {
    EXPECT_EQ(watcher->messages, 0);
    EXPECT_EQ(GetErrorReason(watcher->closed.value_or(absl::OkStatus())),
              ErrorReason::LEADER_NOT_AVAILABLE);
  }
}

TEST_F(WatchStreamsTest, LocalStartNeedsOnlyTheMinimumPositionOfThisGeneration) {
  PublishThings();
  for (const uint64_t generation : {kGeneration, kGeneration + 1}) {
    Watcher& watcher = Prepare("k");
    watcher.request.mutable_start()->set_consistency(v1::CONSISTENCY_LOCAL);
    *watcher.request.mutable_start()->mutable_min_position() =
        MakePosition(history.end().offset + 1, Epoch(1), generation);
    Begin(watcher);
    EXPECT_EQ(watcher.messages, generation == kGeneration ? 0 : 1);
  }
  RunTimersFor(config.ahead_timeout + config.bookmark_interval);
  EXPECT_TRUE(watchers_.front().is_sent_away);
  EXPECT_EQ(log.confirmations, 0);
}

}  // namespace
}  // namespace kvorum::publish
