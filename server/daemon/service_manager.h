#pragma once

#include <chrono>
#include <string>
#include <thread>

#include "server/base/mutex.h"

namespace kvorum {

// Sends `state`, lines of NAME=value, to the service manager of a Type=notify systemd unit
// (sd_notify(3)). Does nothing if no notification socket is set. Thread-safe.
void TellServiceManager(const std::string& state);

// Extends the service manager's start timeout while this object exists, because the whole log is
// verified before the listeners open. Thread-safe.
class LongStart {
 public:
  explicit LongStart(std::chrono::milliseconds interval = std::chrono::seconds(15));
  ~LongStart();
  LongStart(const LongStart&) = delete;
  LongStart& operator=(const LongStart&) = delete;

 private:
  void Run();

  const std::chrono::milliseconds interval_;
  Mutex mutex_;
  CondVar ended_;
  bool is_over_ GUARDED_BY(mutex_) = false;
  std::thread thread_;  // not joinable if there is no service manager
};

}  // namespace kvorum
