#include "client/cpp/src/outage_log.h"

#include <chrono>

#include "client/shown_text.h"

namespace kvorum::client {

void OutageLog::OnFailure(const std::string& error) {
  constexpr std::chrono::seconds kQuietTime{2};  // a normal failover is not worth a warning
  const TimePoint now = TimePoint::Steady::now();
  {
    const std::scoped_lock lock(mutex_);
    next_warning_ = next_warning_.value_or(now + kQuietTime);
    if (!on_warning_ || now < *next_warning_) {
      return;
    }
    next_warning_ = now + std::chrono::minutes(1);
  }
  on_warning_(PlainText("cannot " + operation_ + ": " + error));
}

void OutageLog::OnSuccess() {
  const std::scoped_lock lock(mutex_);
  next_warning_.reset();
}

}  // namespace kvorum::client
