#include "server/net/http/read_queue.h"

#include <algorithm>
#include <asio/post.hpp>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum::http {

void ReadQueue::Add(uint64_t owner, Input last_input, kvorum::Task read) {
  const uint64_t group = 2 * owner + (last_input == Input::kNone ? 1 : 0);
  FairQueue& reads = last_input == Input::kBulky ? bulky_reads_ : small_reads_;
  reads.Push(TimePoint(), group, std::move(read));  // only pauses depend on the time
  ++new_reads_;
  if (!std::exchange(is_turn_scheduled_, true)) {
    ScheduleTurn();
  }
}

// Asio takes at most 128 sockets from the kernel in one poll, in the order of their input. After a
// large batch it polls again first, so that no connection waits in the kernel behind thousands.
void ReadQueue::ScheduleTurn() {
  constexpr int kLargeBatch = 64;
  asio::post(io_,
             [this] { std::exchange(new_reads_, 0) >= kLargeBatch ? ScheduleTurn() : RunTurn(); });
}

void ReadQueue::RunTurn() {
  const Now start = ReadClock();
  const bool is_bulky =
      bulky_reads_.size() > 0 && (small_reads_.size() == 0 || small_credit_ <= Duration::zero());
  FairQueue& reads = is_bulky ? bulky_reads_ : small_reads_;
  TimePoint time = start.now;
  while (reads.size() > 0 && time < start.now + kMaxTimePerTurn) {
    reads.Pop(time)(start);
    const TimePoint before = std::exchange(time, ReadSteadyTime());
    // A small read is slow mostly if the thread was preempted, and that debt could last many turns.
    reads.Charge(time, is_bulky ? time - before : std::min(time - before, kMaxTimePerTurn / 2));
  }
  if (is_bulky) {
    small_credit_ = time - start.now;
  } else {
    small_credit_ = reads.size() == 0 ? Duration::zero() : small_credit_ - (time - start.now);
  }
  is_turn_scheduled_ = small_reads_.size() + bulky_reads_.size() > 0;
  if (is_turn_scheduled_) {
    // Asio reports new input behind the handlers that are already posted. The second post lets the
    // connections that got some during this turn join the next.
    asio::post(io_, [this] { ScheduleTurn(); });
  }
}

}  // namespace kvorum::http
