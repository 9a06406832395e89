#include "server/runtime/lane_queue.h"

#include <gtest/gtest.h>

#include <string>

namespace kvorum {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// Runs tasks in virtual time. Each task appends its owner's letter to `ran_`.
class LaneQueueTest : public ::testing::Test {
 protected:
  void Push(char owner, int count, Duration cost) {
    for (int i = 0; i < count; ++i) {
      queue_.Push(now_, static_cast<uint64_t>(owner), [this, owner, cost](Now) {
        ran_ += owner;
        now_ += cost;
      });
    }
  }
  // Runs up to `count` tasks, and stops early if none is ready.
  void Run(int count) {
    for (int i = 0; i < count; ++i) {
      Task task = queue_.Pop(now_);
      if (task == nullptr) {
        return;
      }
      const TimePoint begin = now_;
      task(Now{});
      queue_.Charge(now_, now_ - begin);
    }
  }

  LaneQueue queue_{/*pauses=*/true};
  TimePoint now_;
  std::string ran_;
};

TEST_F(LaneQueueTest, ExpensiveTasksPauseTheirOwnerOnlyWhileOthersUseTheLane) {
  Push('a', 100, milliseconds(5));
  Run(3);
  EXPECT_EQ(ran_, "aaa");
  Push('b', 1, microseconds(10));
  Run(10);
  EXPECT_EQ(ran_, "aaaba");
  EXPECT_EQ(queue_.NextReady(), now_ + milliseconds(10));
  Push('b', 1, microseconds(10));
  Push('a', 1, milliseconds(5));
  Run(10);
  EXPECT_EQ(ran_, "aaabab");
  now_ += LaneQueue::kContentionTime;
  Run(1'000);
  EXPECT_EQ(queue_.size(), 0);
  EXPECT_EQ(queue_.NextReady(), kNever);
}

}  // namespace
}  // namespace kvorum
