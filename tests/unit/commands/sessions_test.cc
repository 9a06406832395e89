#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "client/content_digest.h"
#include "server/commands/sessions/locks.h"
#include "server/metadata/image_writer.h"
#include "server/metadata/record_codec.h"
#include "server/metadata/restored_image.h"
#include "tests/unit/commands/metadata_world.h"

namespace kvorum {
namespace {

class SessionsTest : public testing::Test {
 protected:
  SessionsTest() { world_.Apply(BootstrapRecords(kMaxMetadataLevel)); }

  CommandContext Context() {
    CommandContext context = world_.context();
    context.generation = generation_;
    context.wall_ms = wall_ms_;
    context.principal = principal_;
    return context;
  }
  template <typename Response>
  absl::StatusOr<Response> Applied(const absl::StatusOr<CommandResult<Response>>& result) {
    if (!result.ok()) {
      return result.status();
    }
    world_.Apply(result->records);
    return result->response;
  }

  absl::StatusOr<v1::OpenSessionResponse> TryOpen(int64_t seconds, const std::string& text = "") {
    v1::OpenSessionRequest request;
    request.mutable_ttl()->set_seconds(seconds);
    request.set_description(text);
    return Applied(Execute(Context(), request));
  }
  std::string Open() { return TryOpen(10).value().session_id(); }
  bool Close(const std::string& session) {
    v1::CloseSessionRequest request;
    request.set_session_id(session);
    return Applied(Execute(Context(), request)).value().was_open();
  }
  absl::Status Put(const std::string& session, const std::string& key) {
    v1::PutEntryRequest request;
    request.set_session_id(session);
    request.set_key(key);
    return Applied(Execute(Context(), request)).status();
  }
  absl::StatusOr<v1::AcquireLockResponse> Ask(const std::string& session, const std::string& key) {
    v1::AcquireLockRequest request;
    request.set_session_id(session);
    request.set_key(key);
    return Applied(AcquireLock(Context(), request, /*is_willing_to_wait=*/true));
  }
  int64_t Acquire(const std::string& session, const std::string& key = "lock") {
    return Ask(session, key).value().lock_number();
  }
  absl::Status WriteUnder(int64_t number) {
    v1::CommitRequest request;
    v1::Precondition::LockHeld& lock = *request.add_preconditions()->mutable_lock();
    lock.set_key("lock");
    lock.set_lock_number(number);
    request.add_operations()->mutable_put_entry()->set_key("guarded");
    return Applied(Execute(Context(), request)).status();
  }
  bool Has(const std::string& key) const { return world_.image().entries().Find(key) != nullptr; }

  World world_;
  uint64_t generation_ = 1;
  int64_t wall_ms_ = 1'700'000'000'000;
  std::string principal_;
};

TEST_F(SessionsTest, AnEntryGoesWithTheSessionThatWroteItLast) {
  const std::string first = Open();
  const std::string second = Open();
  for (const char* key : {"kept", "taken", "freed"}) {
    ASSERT_TRUE(Put(first, key).ok());
  }
  ASSERT_TRUE(Put(second, "taken").ok());
  ASSERT_TRUE(Put("", "freed").ok());
  EXPECT_TRUE(Close(first));
  EXPECT_FALSE(Has("kept"));
  EXPECT_TRUE(Has("taken") && Has("freed"));
  EXPECT_FALSE(Close(first));
  EXPECT_THAT(Put(first, "kept"), HasReason(ErrorReason::SESSION_EXPIRED));
}

TEST_F(SessionsTest, WhatHasEndedLeavesTheStateHashAsItWas) {
  Close(Open());  // its time to live stays stored as the longest
  const uint64_t before = world_.image().StateHash();
  const std::string session = Open();
  ASSERT_TRUE(Put(session, "k").ok());
  Close(session);
  EXPECT_EQ(world_.image().StateHash(), before);
}

TEST_F(SessionsTest, RefusesWhatIsMalformed) {
  for (const int64_t seconds : {int64_t{-1}, int64_t{0}, int64_t{3'601}, INT64_MAX}) {
    EXPECT_THAT(TryOpen(seconds), HasReason(ErrorReason::INVALID_REQUEST));
  }
  EXPECT_THAT(TryOpen(1, "a\nb"), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_THAT(TryOpen(1, std::string(257, 'x')), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_THAT(Put("7", "k"), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_THAT(Ask("", "k"), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_THAT(Ask(Open(), ""), HasReason(ErrorReason::INVALID_KEY));
  EXPECT_THAT(WriteUnder(0), HasReason(ErrorReason::INVALID_REQUEST));
}

TEST_F(SessionsTest, KeepsItsLimits) {
  world_.limits().max_sessions = 2;
  world_.limits().max_sessions_per_principal = 1;
  world_.limits().max_entries_per_session = 1;
  principal_ = "User:alice";
  const std::string session = Open();
  EXPECT_THAT(TryOpen(1), HasReason(ErrorReason::LIMIT_EXCEEDED));
  principal_ = "";
  EXPECT_TRUE(TryOpen(1).ok());
  EXPECT_THAT(TryOpen(1), HasReason(ErrorReason::LIMIT_EXCEEDED));
  EXPECT_TRUE(Put(session, "a").ok());
  EXPECT_TRUE(Put(session, "a").ok());
  EXPECT_THAT(Ask(session, "b"), HasReason(ErrorReason::LIMIT_EXCEEDED));
}

TEST_F(SessionsTest, OneCommitEndsAFullSession) {
  for (const auto& [key_size, capacity] : {std::pair(390, 9'999), std::pair(512, 7'617)}) {
    const std::string session = Open();
    const auto put = [&, size = key_size](int number) {
      std::string key = std::to_string(number);
      key.resize(static_cast<size_t>(size), '.');
      return Put(session, key);
    };
    for (int i = 0; i < capacity; ++i) {
      ASSERT_TRUE(put(i).ok()) << i;
    }
    EXPECT_THAT(put(capacity), HasReason(ErrorReason::LIMIT_EXCEEDED));
    const auto& image = world_.image();
    EXPECT_TRUE(CheckFitsOneBatch(EndSession(image, *image.sessions().Find(session))).ok());
    EXPECT_TRUE(Close(session));
    EXPECT_TRUE(world_.image().entries().session_usage.empty());
  }
}

TEST_F(SessionsTest, OnlyItsHolderChangesALock) {
  const std::string holder = Open();
  const std::string waiter = Open();
  const int64_t number = Acquire(holder);
  EXPECT_EQ(Acquire(waiter), 0);
  EXPECT_THAT(Put("", "lock"), HasReason(ErrorReason::ENTRY_LOCKED));
  EXPECT_THAT(Put(waiter, "lock"), HasReason(ErrorReason::ENTRY_LOCKED));
  v1::DeleteEntryRequest removal;
  removal.set_key("lock");
  EXPECT_THAT(world_.Run(removal), HasReason(ErrorReason::ENTRY_LOCKED));
  EXPECT_TRUE(Put(holder, "lock").ok());
  EXPECT_EQ(Acquire(holder), number);
  EXPECT_TRUE(WriteUnder(number).ok());
  EXPECT_THAT(Ask(holder, "guarded"), HasReason(ErrorReason::NOT_A_LOCK));

  Close(holder);
  EXPECT_THAT(Put("", "lock"), HasReason(ErrorReason::ENTRY_LOCKED)) << "it is the waiter's turn";
  EXPECT_THAT(WriteUnder(number), HasReason(ErrorReason::LOCK_NOT_HELD));
  EXPECT_GT(Acquire(waiter), number);
  EXPECT_THAT(WriteUnder(number), HasReason(ErrorReason::LOCK_NOT_HELD));
}

TEST_F(SessionsTest, ASessionWaitsForOneLockAtATime) {
  const std::string holder = Open();
  const std::string waiter = Open();
  Acquire(holder, "a");
  Acquire(holder, "b");
  EXPECT_EQ(Acquire(waiter, "a"), 0);
  EXPECT_THAT(Ask(waiter, "b"), HasReason(ErrorReason::INVALID_REQUEST));
  EXPECT_GT(Acquire(waiter, "free"), 0);
  EXPECT_TRUE(IsWaiting(*world_.image().sessions().Find(waiter)));
}

TEST_F(SessionsTest, NumbersGrowOverEachRestoreOfOneBackup) {
  Acquire(Open());
  const auto restored = RestoredImage(world_.shared_image(), RestoredBrokers::kMayServe).value();
  EXPECT_TRUE(restored->sessions().sessions.empty());
  wall_ms_ += 5;
  int64_t lost = Acquire(Open(), "after the backup");
  // The last restore runs on a clock that is years behind.
  for (const int64_t passed_ms : {int64_t{1}, int64_t{1}, int64_t{-100'000'000'000}}) {
    world_.GoOnFrom(restored);
    ++generation_;
    wall_ms_ += passed_ms;
    const std::string early = Open();
    EXPECT_EQ(Acquire(early), 0) << "a holder from after the backup may still run";
    Close(early);
    v1::CloseSessionRequest lost_sessions;
    lost_sessions.set_lost_sessions(true);
    ASSERT_TRUE(Applied(Execute(Context(), lost_sessions)).ok());
    const int64_t number = Acquire(Open());
    EXPECT_GT(number, std::exchange(lost, int64_t{number}));
  }
}

TEST_F(SessionsTest, TheLongestTimeToLiveSurvivesARestoreButNotAReplayedDowngrade) {
  Close(TryOpen(600).value().session_id());
  Acquire(Open());
  const auto restored = RestoredImage(world_.shared_image(), RestoredBrokers::kMayServe).value();
  EXPECT_EQ(LongestSessionTtl(*restored), std::chrono::seconds(600));
  EXPECT_TRUE(MayHaveLostLocks(*restored, generation_ + 1));
  EXPECT_FALSE(MayHaveLostLocks(world_.image(), generation_));

  world_.Apply(BootstrapRecords(11));  // as in the log of an earlier release
  EXPECT_EQ(world_.image().sessions().longest_ttl_ms(), 0);
}

TEST_F(SessionsTest, ARecoveredClusterHonoursNoOlderSession) {
  const std::string session = Open();
  const int64_t number = Acquire(session);
  ++generation_;
  EXPECT_THAT(WriteUnder(number), HasReason(ErrorReason::LOCK_NOT_HELD));
  EXPECT_THAT(Ask(session, "lock"), HasReason(ErrorReason::SESSION_EXPIRED));
  EXPECT_EQ(Acquire(Open()), 0) << "its holder may be at work until its time is over";
}

TEST_F(SessionsTest, SubscribersNeedToKnowNothingOfThem) {
  Acquire(Open());
  Acquire(Open());
  ImageCursor cursor(world_.shared_image(), Audience::kSubscribers);
  v1::MetadataRecord record;
  ASSERT_TRUE(cursor.Next(record) && record.has_feature_level());
  ASSERT_TRUE(cursor.Next(record) && record.entry().lock_number() != 0);
  const uint64_t digest = client::DigestOf(record);
  record.mutable_entry()->clear_session_id();
  record.mutable_entry()->clear_lock_number();
  EXPECT_EQ(client::DigestOf(record), digest);
  EXPECT_FALSE(cursor.Next(record));
}

TEST_F(SessionsTest, ListsByPages) {
  const std::set<std::string> opened = {Open(), Open(), Open()};
  v1::ListSessionsRequest request;
  request.mutable_page()->set_page_size(1);
  for (const std::string& id : opened) {
    const v1::ListSessionsResponse page = world_.Read(request).value();
    ASSERT_EQ(page.sessions_size(), 1);
    EXPECT_EQ(page.sessions(0).session_id(), id);
    request.mutable_page()->set_page_token(page.page().next_page_token());
  }
  EXPECT_EQ(request.page().page_token(), "");
}

}  // namespace
}  // namespace kvorum
