#include "server/net/http/turn_queue.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum::http {
namespace {

using Input = TurnQueue::Input;

void SpinFor(Duration length) {
  for (const TimePoint end = ReadSteadyTime() + length; ReadSteadyTime() <= end;) {
  }
}

class TurnQueueTest : public ::testing::Test {
 protected:
  void RunAll() {
    while (!turns_.empty()) {
      turns_.RunTurn();
    }
  }
  // Returns a step that records `name`, and uses up the time of its phase.
  TurnQueue::Step LongStep(const std::string& name) {
    return [this, name](Now) {
      SpinFor(TurnQueue::kMaxTimePerPhase);
      order_ += name + " ";
    };
  }

  TurnQueue turns_;
  std::string order_;
};

TEST_F(TurnQueueTest, ARequestThatArrivesDuringALongReadIsAnsweredBeforeTheNextOne) {
  for (int i = 0; i < 3; ++i) {
    turns_.AddRead(1, Input::kBulky, LongStep("bulky"));
  }
  turns_.RunTurn();
  turns_.AddRead(1, Input::kSmall, [&](Now) {
    turns_.AddTask([&] { turns_.AddWrite(1, [&](Now) { order_ += "answer "; }); });
  });
  RunAll();
  EXPECT_EQ(order_, "bulky answer bulky bulky ");
}

TEST_F(TurnQueueTest, AResponseDoesNotWaitForAllWritesOfAnotherOwner) {
  for (int i = 0; i < 4; ++i) {
    turns_.AddWrite(1, LongStep("busy"));
  }
  turns_.RunTurn();
  turns_.AddRead(2, Input::kSmall, [&](Now) { turns_.AddWrite(2, LongStep("answer")); });
  RunAll();
  EXPECT_EQ(order_, "busy answer busy busy busy ");
}

TEST_F(TurnQueueTest, AStepCanAddTheNextOneOfItsOwner) {
  turns_.AddWrite(1, [&](Now) { turns_.AddWrite(1, LongStep("second")); });
  turns_.AddWrite(2, LongStep("other"));
  RunAll();
  turns_.AddWrite(2, LongStep("last"));
  RunAll();
  EXPECT_EQ(order_, "other second last ");
}

TEST_F(TurnQueueTest, ATrickleOfCheapReadsStarvesNoOtherRead) {
  constexpr int kMaxCheapReads = 1'000;
  int cheap_reads = 0;
  int cheap_reads_before_last = 0;
  const auto record = [&](Now) { cheap_reads_before_last = cheap_reads; };
  // One arrives for each turn, like the window updates of a client that reads a large response.
  std::function<void()> trickle = [&] {
    turns_.AddRead(1, Input::kSmall, [&](Now) {
      if (++cheap_reads < kMaxCheapReads) {
        turns_.AddTask(trickle);
      }
    });
  };
  // The owners 2 and 3 have used more time than the trickle needs for many turns.
  for (const auto& [owner, input] : {std::pair(2, Input::kBulky), std::pair(3, Input::kSmall)}) {
    turns_.AddRead(owner, input, [owner](Now) { SpinFor(owner * TurnQueue::kMaxTimePerPhase); });
    turns_.AddRead(owner, input, record);
  }
  trickle();
  RunAll();
  EXPECT_EQ(cheap_reads, kMaxCheapReads);
  EXPECT_LT(cheap_reads_before_last, 10);
}

}  // namespace
}  // namespace kvorum::http
