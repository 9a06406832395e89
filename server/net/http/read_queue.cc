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

void ReadQueue::Add(int32_t port, Input last_input, kvorum::Task read) {
  const uint64_t group =
      kKindsOfInput * static_cast<uint32_t>(port) + std::to_underlying(last_input);
  reads_.Push(TimePoint(), group, std::move(read));  // only pauses depend on the time
  if (!std::exchange(is_turn_scheduled_, true)) {
    asio::post(io_, [this] { RunTurn(); });
  }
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
    asio::post(io_, [this] { asio::post(io_, [this] { RunTurn(); }); });
  }
}

}  // namespace kvorum::http
