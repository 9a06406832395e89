#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>

#include "tests/support/access.h"
#include "tests/unit/controller/controller_fixture.h"

namespace kvorum::controller {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class ClientSessionsTest : public ControllerFixture {
 protected:
  using LockHeard = std::shared_ptr<Heard<v1::AcquireLockResponse>>;

  ClientSessionsTest() { config.bootstrap_metadata_level = kMaxMetadataLevel; }

  CommandHeard Do(const Command& command) {
    CommandHeard heard = Submit(command);
    CommitAll();
    return heard;
  }
  CommandHeard TryOpen(int64_t ttl_seconds = 100) {
    v1::OpenSessionRequest request;
    request.mutable_ttl()->set_seconds(ttl_seconds);
    return Do(request);
  }
  std::string Open(int64_t ttl_seconds = 100) {
    return std::get<v1::OpenSessionResponse>(TryOpen(ttl_seconds)->reply->value()).session_id();
  }
  CommandHeard Close(const std::string& session) {
    v1::CloseSessionRequest request;
    request.set_session_id(session);
    return Do(request);
  }
  absl::Status Renew(const std::string& session) {
    v1::RenewSessionRequest request;
    request.set_session_id(session);
    const auto heard = std::make_shared<Heard<v1::RenewSessionResponse>>();
    controller().HandleRenewSession(now, request, {.caller = caller}, Into(heard));
    CommitAll();
    return heard->status();
  }
  LockHeard Acquire(const std::string& session, int64_t wait_seconds = 60) {
    v1::AcquireLockRequest request;
    request.set_session_id(session);
    request.set_key("lock");
    request.mutable_wait_timeout()->set_seconds(wait_seconds);
    auto heard = std::make_shared<Heard<v1::AcquireLockResponse>>();
    controller().HandleAcquireLock(now, request, {.caller = caller, .cancellation = cancellation},
                                   Into(heard));
    CommitAll();
    return heard;
  }
  // Returns the fencing token, or -1 if there is no response or it is an error.
  static int64_t NumberOf(const LockHeard& heard) {
    return heard->is_ok() ? (*heard->reply)->lock_number() : -1;
  }
  void Pass(Duration time) {
    RunTimersFor(time);
    CommitAll();
  }
  bool IsOpen(const std::string& id) const { return committed->sessions().Find(id) != nullptr; }
};

TEST_F(ClientSessionsTest, ASessionHasItsWholeTimeFromEachRenewalAndEachNewLeader) {
  Activate();
  const std::string session = Open(10);
  Pass(seconds(9));
  EXPECT_TRUE(Renew(session).ok());
  Pass(seconds(9));
  controller().Deactivate();
  Activate();
  Pass(milliseconds(9'999));
  EXPECT_TRUE(IsOpen(session));
  Pass(milliseconds(1));
  EXPECT_FALSE(IsOpen(session));
  EXPECT_EQ(GetErrorReason(Renew(session)), ErrorReason::SESSION_EXPIRED);
}

TEST_F(ClientSessionsTest, NewLeaderSetsManyDeadlinesInSeveralTurns) {
  config.max_idle_interval = {};
  Activate();
  v1::OpenSessionRequest request;
  request.mutable_ttl()->set_seconds(10);
  for (int i = 0; i < 5'001; ++i) {
    caller = std::make_shared<const Caller>(Caller{.principal = "User:" + std::to_string(i % 8)});
    Submit(request);
  }
  CommitAll();
  ASSERT_EQ(committed->sessions().sessions.size(), 5'001U);
  controller().Deactivate();
  Activate();
  EXPECT_LE(controller().NextDeadline(), now.now);
  Pass(std::chrono::milliseconds(9'999));
  EXPECT_EQ(committed->sessions().sessions.size(), 5'001U);
  Pass(std::chrono::milliseconds(1));
  EXPECT_TRUE(committed->sessions().sessions.empty());
}

TEST_F(ClientSessionsTest, WaitersAreServedInOrderWithoutAskingAgain) {
  Activate();
  const std::string late = Open();
  const std::string leaving = Open();
  const std::string early = Open();
  const LockHeard held = Acquire(Open(5));
  const LockHeard of_early = Acquire(early);
  const LockHeard of_leaving = Acquire(leaving);
  const LockHeard of_late = Acquire(late);
  Pass(seconds(5));
  EXPECT_GT(NumberOf(of_early), NumberOf(held));
  Close(leaving);
  EXPECT_EQ(of_leaving->reason(), ErrorReason::SESSION_EXPIRED);
  EXPECT_TRUE(of_late->is_waiting());
  Close(early);
  EXPECT_GT(NumberOf(of_late), NumberOf(of_early));
}

TEST_F(ClientSessionsTest, APlaceOutlastsItsCallAndTheLeader) {
  Activate();
  const std::string holder = Open();
  const std::string first = Open();
  const std::string second = Open();
  Acquire(holder);
  EXPECT_EQ(NumberOf(Acquire(second, 0)), 0) << "who only tries takes no place";
  const LockHeard replaced = Acquire(first);
  const LockHeard timed_out = Acquire(first, 1);
  const LockHeard interrupted = Acquire(second);
  EXPECT_EQ(NumberOf(replaced), 0);
  Pass(seconds(1));
  EXPECT_EQ(NumberOf(timed_out), 0);
  controller().Deactivate();
  EXPECT_EQ(NumberOf(interrupted), 0);
  Activate();
  Close(holder);
  const LockHeard behind = Acquire(second);
  EXPECT_TRUE(behind->is_waiting());
  Close(first);
  EXPECT_GT(NumberOf(behind), 0);
}

TEST_F(ClientSessionsTest, TooManyWaitersAreShedAndTakeNoPlace) {
  config.max_lock_waits = 1;
  Activate();
  Acquire(Open());
  EXPECT_TRUE(Acquire(Open())->is_waiting());
  EXPECT_EQ(Acquire(Open())->reason(), ErrorReason::CLASS_SHED);
  EXPECT_EQ(Acquire(Open(), 301)->reason(), ErrorReason::INVALID_REQUEST);
  EXPECT_EQ(committed->sessions().queues.size(), 1U);
}

TEST_F(ClientSessionsTest, OneOwnersWaitsLeaveSpaceForAnotherAndEndWhenCancelled) {
  config.max_lock_waits = 1;
  Activate();
  Acquire(Open());
  const auto alice = std::make_shared<const Caller>(Caller{"User:alice", ""});
  const auto gone = std::make_shared<Cancellation>();
  caller = alice;
  cancellation = gone;
  const LockHeard first = Acquire(Open());
  cancellation = nullptr;
  EXPECT_EQ(Acquire(Open())->reason(), ErrorReason::CLASS_SHED);
  caller = std::make_shared<const Caller>(Caller{"User:bob", ""});
  EXPECT_TRUE(Acquire(Open())->is_waiting());
  gone->Cancel();
  EXPECT_EQ(NumberOf(first), 0);
  caller = alice;
  EXPECT_TRUE(Acquire(Open())->is_waiting());
}

TEST_F(ClientSessionsTest, ASessionIsItsOpenersAndRightsCountAtTheGrant) {
  constexpr auto kEntries = v1::ACL_RESOURCE_TYPE_ENTRY;
  config.access.authorization = Authorization::kOn;
  Activate();
  caller = SuperUser();
  Do(CreateAcls({AllowUser("alice", v1::ACL_OPERATION_WRITE, kEntries, "/lock"),
                 AllowUser("bob", v1::ACL_OPERATION_ALL, kEntries, "/l*"),
                 AllowUser("operator", v1::ACL_OPERATION_READ, kEntries, "*"),
                 AllowUser("operator", v1::ACL_OPERATION_ALTER)}));
  caller = UserCaller("alice");
  const std::string hers = Open();
  EXPECT_GT(NumberOf(Acquire(hers)), 0);
  EXPECT_TRUE(Renew(hers).ok());

  caller = UserCaller("bob");
  v1::PutEntryRequest put = Put("lock");
  put.set_session_id(hers);
  for (const absl::Status& status :
       {Renew(hers), Close(hers)->status(), Acquire(hers)->status(), Do(put)->status()}) {
    EXPECT_TRUE(absl::IsPermissionDenied(status)) << status;
  }
  const LockHeard waiting = Acquire(Open());
  caller = SuperUser();
  Do(Block("User:bob"));
  for (const char* name : {"bob", "operator"}) {
    caller = UserCaller(name);
    EXPECT_EQ(TryOpen()->reason(), ErrorReason::ENTRY_AUTHORIZATION_FAILED) << name;
  }
  EXPECT_TRUE(Close(hers)->is_ok());
  EXPECT_EQ(waiting->reason(), ErrorReason::ENTRY_AUTHORIZATION_FAILED);
}

TEST_F(ClientSessionsTest, ABlockEndsTheSessionsOfItsPrincipal) {
  constexpr auto kEntries = v1::ACL_RESOURCE_TYPE_ENTRY;
  config.access.authorization = Authorization::kOn;
  Activate();
  caller = SuperUser();
  Do(CreateAcls({AllowUser("*", v1::ACL_OPERATION_ALL, kEntries, "*")}));
  caller = UserCaller("alice");
  const std::string hers = Open(3'600);
  ASSERT_GT(NumberOf(Acquire(hers)), 0);
  caller = UserCaller("bob");
  const LockHeard of_bob = Acquire(Open(3'600));
  caller = UserCaller("carol");
  const LockHeard of_carol = Acquire(Open(3'600));

  caller = SuperUser();
  ASSERT_TRUE(Do(BlockRequest("User:alice"))->is_ok());
  caller = UserCaller("alice");
  EXPECT_TRUE(absl::IsPermissionDenied(Renew(hers)));
  Pass(milliseconds(1));
  EXPECT_FALSE(IsOpen(hers));
  EXPECT_EQ(GetErrorReason(Renew(hers)), ErrorReason::SESSION_EXPIRED);
  EXPECT_GT(NumberOf(of_bob), 0);
  EXPECT_EQ(NumberOf(of_carol), -1);

  // The leader changes before it has ended the session.
  caller = SuperUser();
  Do(BlockRequest("User:bob"));
  ASSERT_NE(committed->blocks().Find("User:bob"), nullptr);
  controller().Deactivate();
  Activate();
  Pass(milliseconds(1));
  EXPECT_EQ(committed->sessions().CountOf("User:bob"), 0U);
  EXPECT_EQ(committed->sessions().CountOf("User:carol"), 1U);
}

}  // namespace
}  // namespace kvorum::controller
