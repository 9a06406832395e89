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

// Records that Ctrl-C ended the command. A shell stops its script only if it received SIGINT itself
// and its child died of that signal; exit code 130 is not enough. Set `to_group` if the terminal
// sent the signal to another process group.
void DeferInterrupt(bool to_group);
// Terminates the process with SIGINT if DeferInterrupt was called. Call it last in main().
void RaiseDeferredInterrupt();

}  // namespace kvorum::client::cli
