#pragma once

#include <atomic>

#include "client/cli/caught_signals.h"

namespace kvorum::client::cli {

// Turns signals into a request to stop gracefully. Any thread may call raised() repeatedly.
class StopSignals {
 public:
  bool raised() const {
    if (caught_.Wait(std::chrono::milliseconds(0)) != 0) {
      is_raised_ = true;
    }
    return is_raised_;
  }

 private:
  mutable CaughtSignals caught_;
  mutable std::atomic<bool> is_raised_{false};
};

}  // namespace kvorum::client::cli
