#pragma once

#include <chrono>
#include <csignal>
#include <map>

namespace kvorum::client::cli {

// Catches SIGINT, SIGTERM, SIGHUP and SIGQUIT on any thread for its lifetime, so that they do not
// terminate the process. Signals that were ignored, as under nohup, stay ignored. Only one instance
// may exist at a time.
class CaughtSignals {
 public:
  CaughtSignals();
  ~CaughtSignals();
  CaughtSignals(const CaughtSignals&) = delete;
  CaughtSignals& operator=(const CaughtSignals&) = delete;

  // Returns and clears the last caught signal. Returns 0 if `timeout` expires, a child process
  // changes state, or Interrupt is called.
  int Wait(std::chrono::milliseconds timeout);
  // Wakes up Wait. Can be called from any thread.
  void Interrupt();

 private:
  std::map<int, struct sigaction> before_;
};

}  // namespace kvorum::client::cli
