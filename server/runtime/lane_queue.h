#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "server/base/fair_queue.h"
#include "server/base/time.h"
#include "server/runtime/mailbox.h"

namespace kvorum {

// Orders the tasks of one lane so that owners get equal time on the loop. The tasks of one owner
// keep their order. Owned by an EventLoop; loop thread only.
class LaneQueue {
 public:
  // A lane is contended for this long after tasks of two different owners have arrived.
  static constexpr Duration kContentionTime = std::chrono::seconds(1);
  static constexpr Duration kExpensiveTask = std::chrono::milliseconds(1);
  static constexpr Duration kMaxPause = std::chrono::milliseconds(200);

  // With `pauses`, an owner that has a backlog in a contended lane waits for twice the duration of
  // each expensive task. A write takes several turns, and would otherwise wait for one such task in
  // each of them.
  explicit LaneQueue(bool pauses) : pauses_(pauses) {}

  void Push(TimePoint now, uint64_t owner, Task task);
  // Returns the next task, or null if none is ready. Charge must follow every task.
  Task Pop(TimePoint now);
  // Charges `cost` to the owner of the task that was popped last.
  void Charge(TimePoint now, Duration cost);

  // Returns when Pop has a task: TimePoint::min() if it has one now, or kNever if none is queued.
  TimePoint NextReady() const;
  bool IsContended(TimePoint now) const { return now < contended_until_; }
  size_t size() const { return tasks_.size(); }

 private:
  const bool pauses_;
  FairQueue<uint64_t, Task, Duration> tasks_;
  std::multimap<TimePoint, std::pair<uint64_t, Duration>> paused_;  // the charges that end pauses
  uint64_t running_owner_ = 0;
  uint64_t last_owner_ = 0;
  TimePoint last_arrival_ = TimePoint::min();
  TimePoint contended_until_ = TimePoint::min();
};

}  // namespace kvorum
