#pragma once

#include <algorithm>

#include "server/base/ids.h"
#include "server/base/time.h"

namespace kvorum::kafka {

// Every commit would cost one response for each broker. Under sustained writes, this releases the
// commits in rounds instead. A few rounds can follow each other at once, so a lone change never
// waits. Owned by FetchServer.
class FetchPacer {
 public:
  static constexpr Duration kIntervalPerBroker = std::chrono::microseconds(300);
  static constexpr Duration kMaxInterval = std::chrono::milliseconds(100);
  static constexpr int kBurst = 4;

  // Returns the time from which a broker at `position` may get the log up to `end`.
  TimePoint ReleaseTime(Offset position, Offset end, size_t brokers, TimePoint now) {
    if (position < released_) {
      return now;
    }
    const Duration interval =
        std::min(kIntervalPerBroker * static_cast<int64_t>(brokers), kMaxInterval);
    const TimePoint allowed = paid_until_ - (kBurst - 1) * interval;
    if (allowed <= now) {
      released_ = end;
      paid_until_ = std::max(paid_until_, now) + interval;
    }
    return allowed;
  }

 private:
  Offset released_;
  TimePoint paid_until_{};
};

}  // namespace kvorum::kafka
