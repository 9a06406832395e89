#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "server/base/time.h"
#include "server/raft/events.h"

namespace kvorum {

// Lets a node with a full disk continue to follow and vote, by removing the data that it cannot
// store from fetch responses. The remainder shows that the leader is alive. It is delayed, because
// the node would otherwise fetch in a busy loop: Raft sends a peer nothing else while a response is
// outstanding. Owned by Node; loop thread only.
class DelayedFetchResponses {
 public:
  // Responses are delayed by `delay`. An abandoned snapshot copy is retried after `copy_interval`.
  DelayedFetchResponses(Duration delay, Duration copy_interval)
      : delay_(delay), copy_interval_(copy_interval) {}

  // Removes the batches beyond `capacity_bytes` from `answer`. Returns true if none of its data can
  // be stored. TakeDue later returns it without the data.
  bool Take(TimePoint now, int64_t capacity_bytes, raft::ResponseReceived& answer);
  // Reports that a snapshot from the leader did not fit on the disk.
  void OnCopyGivenUp(TimePoint now) { next_copy_ = now + copy_interval_; }

  // Returns the next response that is due, or nullopt.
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
