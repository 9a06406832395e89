#pragma once

#include <deque>
#include <optional>

#include "server/base/time.h"
#include "server/raft/events.h"

namespace kvorum {

// Lets a node whose disk is full go on to follow and to vote: the answers to its fetches lose what
// there is no room for. What is left says that the leader lives and has nothing new; it comes late,
// or the next fetch would be answered alike at once. Raft waits for each: a peer that owes an
// answer is asked nothing else. Owned by Node; loop thread only.
class DelayedFetchResponses {
 public:
  // An answer comes `delay` late. A copy of a snapshot that was given up is tried again after
  // `copy_interval`.
  DelayedFetchResponses(Duration delay, Duration copy_interval)
      : delay_(delay), copy_interval_(copy_interval) {}

  // True: `answer` brings what there is no room for, and comes later, without it.
  bool Take(TimePoint now, bool is_full, raft::ResponseReceived& answer);
  // The disk had no room for a snapshot of the leader's.
  void OnCopyGivenUp(TimePoint now) { next_copy_ = now + copy_interval_; }

  // The next answer that is due, if one is.
  std::optional<raft::ResponseReceived> TakeDue(TimePoint now);
  TimePoint NextDeadline() const { return held_.empty() ? kNever : held_.front().due; }

 private:
  struct Held {
    TimePoint due;
    raft::ResponseReceived answer;
  };

  const Duration delay_;
  const Duration copy_interval_;
  std::deque<Held> held_;  // in the order of `due`
  TimePoint next_copy_{};
};

}  // namespace kvorum
