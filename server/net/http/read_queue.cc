#include "server/net/http/read_queue.h"

#include <asio/post.hpp>
#include <utility>

#include "server/runtime/clock.h"

namespace kvorum::http {

void ReadQueue::Add(uint64_t group, kvorum::Task read) {
  reads_.Push(TimePoint(), group, std::move(read));  // only pauses depend on the time
  ScheduleTurn();
}

void ReadQueue::ScheduleTurn() {
  if (reads_.size() > 0 && !std::exchange(is_turn_scheduled_, true)) {
    asio::post(io_, [this] { RunTurn(); });
  }
}

void ReadQueue::RunTurn() {
  const Now start = ReadClock();
  for (TimePoint time = start.now; reads_.size() > 0 && time < start.now + kMaxTimePerTurn;) {
    reads_.Pop(time)(start);
    const TimePoint before = std::exchange(time, ReadSteadyTime());
    reads_.Charge(time, time - before);
  }
  is_turn_scheduled_ = false;
  ScheduleTurn();
}

}  // namespace kvorum::http
