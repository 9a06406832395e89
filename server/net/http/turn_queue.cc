#include "server/net/http/turn_queue.h"

#include <algorithm>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum::http {
namespace {

// A short step is slow mostly if the thread was preempted, and that debt could last many turns.
constexpr Duration kMaxChargeOfShortStep = TurnQueue::kMaxTimePerPhase / 2;

// Runs the steps in `queue` up to the time limit, and returns the time that they took.
Duration RunPhase(TurnQueue::Steps& queue, Duration max_charge) {
  if (queue.size() == 0) {
    return Duration::zero();
  }
  const Now start = ReadClock();
  TimePoint time = start.now;
  while (queue.has_ready() && time < start.now + TurnQueue::kMaxTimePerPhase) {
    auto [owner, step] = *queue.Pop();
    std::exchange(step, nullptr)(start);
    const TimePoint before = std::exchange(time, ReadSteadyTime());
    queue.Charge(owner, std::min(time - before, max_charge));
  }
  return time - start.now;
}

}  // namespace

void TurnQueue::AddRead(uint64_t owner, Input last_input, Step read) {
  const uint64_t group = 2 * owner + (last_input == Input::kNone ? 1 : 0);
  Steps& reads = last_input == Input::kBulky ? bulky_reads_ : small_reads_;
  reads.Push(group, std::move(read));
}

void TurnQueue::AddWrite(uint64_t owner, Step write) { writes_.Push(owner, std::move(write)); }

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
