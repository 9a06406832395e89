#include "server/rpc/api/call_expiry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "server/base/mutex.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

using ::testing::ElementsAre;

// Collects the ids of old calls and lets a test wait for a given number of them.
class OldCalls {
 public:
  void Add(uint64_t call) {
    MutexLock lock(mutex_);
    calls_.push_back(call);
    changed_.NotifyAll();
  }
  std::vector<uint64_t> Await(size_t count) {
    MutexLock lock(mutex_);
    while (calls_.size() < count) {
      changed_.Wait(mutex_);
    }
    return calls_;
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  std::vector<uint64_t> calls_ GUARDED_BY(mutex_);
};

TEST(CallAgesTest, TellsOfEachCallInItsOrder) {
  OldCalls old;
  CallExpiry ages(std::chrono::milliseconds(10), [&old](uint64_t call) { old.Add(call); });
  ages.Begin(7);
  ages.Begin(3);
  EXPECT_THAT(old.Await(2), ElementsAre(7, 3));
  ages.Begin(5);
  EXPECT_THAT(old.Await(3), ElementsAre(7, 3, 5));
}

TEST(CallAgesTest, ReportsACallOnlyAfterItsLimit) {
  constexpr std::chrono::milliseconds kLimit{100};
  OldCalls old;
  CallExpiry ages(kLimit, [&old](uint64_t call) { old.Add(call); });
  // The second call begins after an expiry, so a limit that is counted from construction fails.
  for (const size_t call : {1U, 2U}) {
    const TimePoint begin = ReadClock().now;
    ages.Begin(call);
    EXPECT_EQ(old.Await(call).back(), call);
    EXPECT_GE(ReadClock().now - begin, kLimit);
  }
}

TEST(CallAgesTest, ReportsNeitherAYoungCallNorOneWithoutALimit) {
  OldCalls old;
  {
    const auto add = [&old](uint64_t call) { old.Add(call); };
    CallExpiry young(std::chrono::hours(1), add);
    CallExpiry unlimited(Duration::zero(), add);
    CallExpiry later(std::chrono::milliseconds(100), add);
    young.Begin(1);
    unlimited.Begin(2);
    later.Begin(3);
    old.Await(1);
  }
  EXPECT_THAT(old.Await(1), ElementsAre(3));
}

}  // namespace
}  // namespace kvorum::rpc
