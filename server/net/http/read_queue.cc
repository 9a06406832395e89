#include "server/net/http/read_queue.h"

#include <asio/post.hpp>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum::http {
namespace {

constexpr uint64_t kKindsOfInput = 3;

bool IsBulky(uint64_t group) {
  return group % kKindsOfInput == std::to_underlying(ReadQueue::Input::kBulky);
}

}  // namespace

void ReadQueue::Add(uint64_t owner, Input last_input, kvorum::Task read) {
  const uint64_t group = kKindsOfInput * owner + std::to_underlying(last_input);
  reads_.Push(TimePoint(), group, std::move(read));  // only pauses depend on the time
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
  bool has_small_read = false;
  for (TimePoint time = start.now; reads_.size() > 0 && time < start.now + kMaxTimePerTurn;) {
    const bool is_bulky = IsBulky(reads_.next_owner());
    if (is_bulky && has_small_read) {
      break;  // the small requests' work and responses go first
    }
    has_small_read |= !is_bulky;
    reads_.Pop(time)(start);
    const TimePoint before = std::exchange(time, ReadSteadyTime());
    reads_.Charge(time, time - before);
  }
  is_turn_scheduled_ = reads_.size() > 0;
  if (is_turn_scheduled_) {
    // Asio reports new input behind the handlers that are already posted. The second post lets the
    // connections that got some during this turn join the next.
    asio::post(io_, [this] { ScheduleTurn(); });
  }
}

}  // namespace kvorum::http
