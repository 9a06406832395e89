#include <atomic>
#include <future>
#include <mutex>
#include <thread>

#include "client/election.h"
#include "client/lock.h"
#include "tests/locks/lock_fixture.h"

namespace kvorum::testing {
namespace {

using client::Lock;

class LockLibraryTest : public LockFixture {
 protected:
  LockLibraryTest() : LockFixture(3) { cluster_.StartAll(); }

  static void EndLockWait(const Cluster& cluster) {
    v1::CloseSessionRequest request;
    request.set_lost_sessions(true);
    EXPECT_TRUE(cluster.MakeClient(kPatience)->CloseSession(request).ok());
  }
  static int64_t NextNumberIn(const Cluster& cluster) {
    const auto client = cluster.MakeClient(kPatience);
    return Lock::Acquire(*client, {.key = "job"}).value()->number();
  }
};

TEST_F(LockLibraryTest, ThreadsThatCountUnderALockLoseNoStep) {
  ASSERT_TRUE(client_->PutEntry(MakePut("count", "0")).ok());
  const auto count = [this] {
    for (int i = 0; i < 10; ++i) {
      const auto lock = Lock::Acquire(*client_, {.key = "job"}).value();
      v1::CommitRequest request;
      *request.add_preconditions() = lock->guard();
      *request.add_operations()->mutable_put_entry() =
          MakePut("count", std::to_string(std::stoi(ListAll(*client_).at("count")) + 1));
      EXPECT_TRUE(client_->Commit(request).ok());
    }
  };
  std::vector<std::jthread> threads(5);
  std::generate(threads.begin(), threads.end(), [&count] { return std::jthread(count); });
  threads.clear();
  EXPECT_EQ(ListAll(*client_), (Entries{{"count", "50"}}));
  EXPECT_EQ(client_->ListSessions({})->sessions_size(), 0);
}

TEST_F(LockLibraryTest, AnObserverSeesEachLeaderAndADeposedOneIsTold) {
  std::promise<void> lost;
  const client::SessionOptions session{.ttl = seconds(3), .on_lost = [&lost] { lost.set_value(); }};
  const auto first =
      Lock::Acquire(*client_, {.key = "job", .value = "a", .session = session}).value();
  // The observer may start at a follower, which must not be behind.
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  std::mutex mutex;
  std::string seen;
  const client::ElectionObserver observer(client_->endpoints(), "", "job", [&](const auto& leader) {
    const std::lock_guard<std::mutex> guard(mutex);
    seen += leader.value + ";";
  });
  const auto has_seen = [&](const std::string& all) {
    return Eventually([&] {
      const std::lock_guard<std::mutex> guard(mutex);
      return seen == all;
    });
  };
  ASSERT_TRUE(has_seen("a;"));
  ASSERT_TRUE(client_->PutEntry(MakePut("jobs", "beside it")).ok());
  ASSERT_TRUE(first->SetValue("moved").ok());
  EXPECT_EQ(*FindElectedLeader(*client_, "", "job"),
            (client::ElectedLeader{"moved", first->number()}));

  v1::CloseSessionRequest close;
  close.set_session_id(first->session().id());
  ASSERT_TRUE(client_->CloseSession(close).ok());
  const auto second = Lock::Acquire(*client_, {.key = "job", .value = "b"}).value();
  EXPECT_EQ(lost.get_future().wait_for(kPatience), std::future_status::ready);
  EXPECT_FALSE(first->IsHeld());
  EXPECT_EQ(first->SetValue("late").error().reason, v1::SESSION_EXPIRED);
  EXPECT_TRUE(has_seen("a;moved;;b;"));
}

TEST_F(LockLibraryTest, AHolderAndTheQueueAreInSnapshots) {
  const client::LockOptions options{.key = "job", .session = {.ttl = seconds(60)}};
  const auto held = Lock::Acquire(*client_, options).value();
  auto next = std::async(std::launch::async, [&] { return Lock::Acquire(*client_, options); });
  EXPECT_TRUE(AwaitWaiters(1));
  EXPECT_TRUE(AwaitConvergence(cluster_).has_value());
  for (int i = 0; i < cluster_.size(); ++i) {
    EXPECT_TRUE(client_->TriggerSnapshot({}, {.endpoint = cluster_.endpoint(i)}).ok());
    cluster_.Kill(i);
  }
  cluster_.StartAll();
  EXPECT_EQ(WriteUnder(held->number()), "OK");
  held->Release();
  EXPECT_GT(next.get().value()->number(), held->number());
}

TEST_F(LockLibraryTest, NumbersGrowOverARecoveryThatLosesGrants) {
  const auto early =
      Lock::Acquire(*client_, {.key = "job", .session = {.ttl = seconds(2)}}).value();
  ASSERT_TRUE(AwaitConvergence(cluster_).has_value());
  cluster_.Kill(0);
  early->Release();
  NextNumberIn(cluster_);
  const int64_t lost = NextNumberIn(cluster_);
  cluster_.Kill(1);
  cluster_.Kill(2);
  const CommandResult recovered =
      RunCommand({Cluster::BinaryPath("kvorumd"), "recover", "apply", "--yes-lose-data",
                  "--data-dir", cluster_.data_dir(0)});
  ASSERT_EQ(recovered.exit_code, 0) << recovered.output;
  cluster_.Start(0);
  EXPECT_EQ(WriteUnder(early->number()), "LOCK_NOT_HELD");
  EXPECT_EQ(Lock::Acquire(*client_, {.key = "other", .wait = seconds(0)}).value(), nullptr);
  EndLockWait(cluster_);
  EXPECT_GT(NextNumberIn(cluster_), lost);
}

TEST_F(LockLibraryTest, NumbersGrowOverTwoRestoresOfOneBackup) {
  const auto saved = Lock::Acquire(*client_, {.key = "job"}).value();
  ASSERT_EQ(Save(cluster_).exit_code, 0);
  saved->Release();
  int64_t last = NextNumberIn(cluster_);
  for (int round = 0; round < 2; ++round) {
    Cluster restored({.controllers = 1, .is_formatted = false});
    ASSERT_NO_FATAL_FAILURE(StartWaiting(restored));
    const CommandResult result = Restore(restored);
    ASSERT_EQ(result.exit_code, 0) << result.output;
    EndLockWait(restored);
    const int64_t before = std::exchange(last, NextNumberIn(restored));
    EXPECT_GT(last, before);
  }
}

}  // namespace
}  // namespace kvorum::testing
