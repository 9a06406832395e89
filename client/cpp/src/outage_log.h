#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "client/time_point.h"

namespace kvorum::client {

using WarningListener = std::function<void(const std::string&)>;

// Warns about a failure that the client retries: after 2 s, and then once a minute. Thread-safe.
class OutageLog {
 public:
  // `on_warning` may be null.
  OutageLog(WarningListener on_warning, std::string operation)
      : on_warning_(std::move(on_warning)), operation_(std::move(operation)) {}

  void OnFailure(const std::string& error);
  void OnSuccess();

 private:
  const WarningListener on_warning_;
  const std::string operation_;

  std::mutex mutex_;
  std::optional<TimePoint> next_warning_;  // guarded by mutex_; absent while the operation works
};

}  // namespace kvorum::client
