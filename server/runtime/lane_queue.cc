#include "server/runtime/lane_queue.h"

#include <algorithm>
#include <utility>

namespace kvorum {

void LaneQueue::Push(TimePoint now, uint64_t owner, Task task) {
  if (owner != last_owner_ && (!tasks_.empty() || now < last_arrival_ + kContentionTime)) {
    contended_until_ = now + kContentionTime;
  }
  last_owner_ = owner;
  last_arrival_ = now;
  tasks_.Push(owner, std::move(task));
}

Task LaneQueue::Pop(TimePoint now) {
  for (; !paused_.empty() && paused_.begin()->first <= now; paused_.erase(paused_.begin())) {
    const auto [owner, cost] = paused_.begin()->second;
    tasks_.Charge(owner, cost);
  }
  auto turn = tasks_.Pop();
  if (!turn.has_value()) {
    return nullptr;
  }
  running_owner_ = turn->owner;
  return std::move(turn->item);
}

void LaneQueue::Charge(TimePoint now, Duration cost) {
  if (pauses_ && cost >= kExpensiveTask && IsContended(now) && tasks_.HasItems(running_owner_)) {
    paused_.emplace(now + std::min(2 * cost, kMaxPause), std::pair(running_owner_, cost));
  } else {
    tasks_.Charge(running_owner_, cost);
  }
}

TimePoint LaneQueue::NextReady() const {
  if (tasks_.has_ready()) {
    return TimePoint::min();
  }
  return paused_.empty() ? kNever : paused_.begin()->first;
}

}  // namespace kvorum
