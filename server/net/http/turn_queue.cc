#include "server/net/http/turn_queue.h"

#include <algorithm>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum::http {
namespace {

// A short step is slow mostly if the thread was preempted, and that debt could last many turns.
constexpr Duration kMaxChargeOfShortStep = TurnQueue::kMaxTimePerPhase / 2;

// Runs the steps in `queue` up to the time limit, and returns the time that they took.
Duration RunPhase(LaneQueue& queue, Duration max_charge) {
  if (queue.size() == 0) {
    return Duration::zero();
  }
  const Now start = ReadClock();
  TimePoint time = start.now;
  while (queue.size() > 0 && time < start.now + TurnQueue::kMaxTimePerPhase) {
    queue.Pop(time)(start);
    const TimePoint before = std::exchange(time, ReadSteadyTime());
    queue.Charge(time, std::min(time - before, max_charge));
  }
  return time - start.now;
}

}  // namespace

void TurnQueue::AddRead(uint64_t owner, Input last_input, Task read) {
  const uint64_t group = 2 * owner + (last_input == Input::kNone ? 1 : 0);
  LaneQueue& reads = last_input == Input::kBulky ? bulky_reads_ : small_reads_;
  reads.Push(TimePoint(), group, std::move(read));  // only pauses depend on the time
}

void TurnQueue::AddWrite(uint64_t owner, Task write) {
  writes_.Push(TimePoint(), owner, std::move(write));
}

void TurnQueue::RunTurn() {
  RunTasks();
  RunReads();
  RunTasks();
  RunPhase(writes_, kMaxChargeOfShortStep);
}

void TurnQueue::RunTasks() {
  running_tasks_.swap(tasks_);
  for (absl::AnyInvocable<void()>& task : running_tasks_) {
    std::exchange(task, nullptr)();
  }
  running_tasks_.clear();
}

void TurnQueue::RunReads() {
  if (bulky_reads_.size() > 0 && (small_reads_.size() == 0 || small_credit_ <= Duration::zero())) {
    small_credit_ = RunPhase(bulky_reads_, Duration::max());
    return;
  }
  const Duration took = RunPhase(small_reads_, kMaxChargeOfShortStep);
  small_credit_ = small_reads_.size() == 0 ? Duration::zero() : small_credit_ - took;
}

}  // namespace kvorum::http
