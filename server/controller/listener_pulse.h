#pragma once

#include <algorithm>
#include <array>
#include <optional>

#include "server/base/time.h"

namespace kvorum::controller {

// Tracks the delay of the Kafka listener, which reports at fixed intervals. Heartbeats pass through
// the listener, so its delay must not count against the brokers. Deterministic.
class ListenerPulse {
 public:
  static constexpr Duration kInterval = std::chrono::milliseconds(500);
  static constexpr Duration kTolerance = std::chrono::milliseconds(250);

  void Note(TimePoint now, Duration delay) {
    last_ = now;
    delays_ = {delays_[1], delays_[2], delay};
  }
  // Returns true if a report is overdue, so that heartbeats may be waiting unread.
  bool IsOverdue(TimePoint now) const {
    return last_.has_value() && now > *last_ + kInterval + kTolerance;
  }
  // Returns the longest recent delay if several reports in a row were late, and otherwise zero.
  Duration overload() const {
    return std::ranges::min(delays_) > kTolerance ? std::ranges::max(delays_) : Duration::zero();
  }

 private:
  std::optional<TimePoint> last_;
  std::array<Duration, 3> delays_{};
};

}  // namespace kvorum::controller
