#pragma once

#include <atomic>

#include "client/cli/caught_signals.h"

namespace kvorum::client::cli {

// While it lives, a signal asks the command to stop in order. Any thread may ask, again and again.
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
