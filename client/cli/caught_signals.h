#pragma once

#include <chrono>
#include <csignal>
#include <map>

namespace kvorum::client::cli {

// While it exists, SIGINT, SIGTERM, SIGHUP and SIGQUIT are noted and do not end the process, on
// whichever thread they arrive. Those that were ignored, as under nohup, stay so. One at a time.
class CaughtSignals {
 public:
  CaughtSignals();
  ~CaughtSignals();
  CaughtSignals(const CaughtSignals&) = delete;
  CaughtSignals& operator=(const CaughtSignals&) = delete;

  // Takes the last signal that came. 0: none within `timeout`, or a child has changed its state, or
  // Interrupt was called.
  int Wait(std::chrono::milliseconds timeout);
  // Any thread.
  void Interrupt();

 private:
  std::map<int, struct sigaction> before_;
};

}  // namespace kvorum::client::cli
