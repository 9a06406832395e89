#pragma once

#include <chrono>
#include <string>
#include <thread>

#include "server/base/mutex.h"

namespace kvorum {

// Tells the process's service manager `state`, lines of NAME=value (sd_notify(3)): for a systemd
// unit of Type=notify. Does nothing where no manager has named a socket. Any thread.
void TellServiceManager(const std::string& state);

// While it lives, the service manager does not take a long start for one that hangs: a log is
// verified whole before anything listens. Any thread.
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
  std::thread thread_;  // not joinable: nobody listens
};

}  // namespace kvorum
