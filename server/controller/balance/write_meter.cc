#include "server/controller/balance/write_meter.h"

#include <chrono>
#include <cmath>

#include "server/commands/balance/size_reports.h"

namespace kvorum::controller {
namespace {

constexpr Duration kMinMeteredInterval = std::chrono::seconds(5);
constexpr double kMeterDecaySeconds = 600;

}  // namespace

void WriteMeter::Observe(BrokerId leader, TimePoint reported, int64_t bytes) {
  const Duration interval = reported - start_;
  if (leader == leader_ && interval < kMinMeteredInterval) {
    return;
  }
  const double seconds = std::chrono::duration<double>(interval).count();
  if (interval > kSizesLifetime) {
    is_current_ = false;
  } else if (leader == leader_ && start_bytes_ >= 0) {
    // A measurement from before a gap only serves until there is a new one.
    const double kept = is_current_ ? std::exp(-seconds / kMeterDecaySeconds) : 0;
    is_current_ = true;
    if (bytes >= start_bytes_) {
      written_ = written_ * kept + static_cast<double>(bytes - start_bytes_);
      seconds_ = seconds_ * kept + seconds;
    }
  }
  // A new leader's report can date from the time when it was still copying the log.
  start_bytes_ =
      leader == leader_ || interval > kSizesLifetime || leader_ == kNoLeader ? bytes : -1;
  start_ = reported;
  leader_ = leader;
}

}  // namespace kvorum::controller
