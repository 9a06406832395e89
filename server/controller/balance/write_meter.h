#pragma once

#include <cstdint>

#include "server/base/time.h"
#include "server/metadata/topics/partition.h"

namespace kvorum::controller {

// Measures the write rate of one partition from the growth of its leader's log. It skips intervals
// in which the log shrank, and weighs recent ones most. Plain value.
class WriteMeter {
 public:
  // Takes the size in the leader's latest report. It can be called repeatedly with the same report.
  void Observe(BrokerId leader, TimePoint reported, int64_t bytes);

  // Returns true if it has observed an interval since the last long gap in the reports.
  bool is_current() const { return is_current_; }
  // Returns bytes per second, or 0 if there is no measurement.
  double rate() const { return seconds_ > 0 ? written_ / seconds_ : 0; }

 private:
  BrokerId leader_ = kNoLeader;
  bool is_current_ = false;
  TimePoint start_{};         // of the open interval
  int64_t start_bytes_ = -1;  // -1 if the report from that time is unusable
  double written_ = 0;
  double seconds_ = 0;
};

}  // namespace kvorum::controller
