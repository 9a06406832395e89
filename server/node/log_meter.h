#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/raft/effects.h"

namespace kvorum {

// Counts the records written to the local log and, on the leader, measures the commit latency of
// each batch. Owned by Node; loop thread only.
class LogMeter {
 public:
  // For each batch that this leader appends, `on_committed` receives the time until a majority had
  // it on disk.
  explicit LogMeter(std::function<void(Duration)> on_committed)
      : on_committed_(std::move(on_committed)) {}

  // Call it with a turn's effects before they are executed. `led` is the epoch that this node
  // leads, or 0.
  void OnEffects(TimePoint now, const raft::Effects& effects, Epoch led);

  int64_t appended_records() const { return appended_records_; }  // as the leader
  int64_t fetched_records() const { return fetched_records_; }    // as a follower or observer

 private:
  struct Pending {
    Offset end;
    TimePoint since;
  };

  const std::function<void(Duration)> on_committed_;
  std::deque<Pending> pending_;  // by offset
  int64_t appended_records_ = 0;
  int64_t fetched_records_ = 0;
};

}  // namespace kvorum
