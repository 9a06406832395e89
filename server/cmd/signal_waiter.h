#pragma once

#include <signal.h>

#include <chrono>
#include <functional>
#include <utility>

namespace kvorum {

// Receives the daemon's signals on the main thread. It must be created before any other thread, so
// that all threads inherit the blocked signals.
class SignalWaiter {
 public:
  // The process sends this to itself to wake the main thread.
  static constexpr int kWake = SIGUSR2;

  // Holds SIGHUP back until a SignalWaiter handles it, so that it cannot end a starting daemon.
  static void BlockHangup();
  // Sends `signal` to WaitFor(). Any thread may call it.
  static void Raise(int signal);

  // Once it has returned SIGTERM or SIGINT, the process exits with code 0 after `stop_limit` at the
  // latest. gRPC loses callbacks if it fails to start a thread, and its shutdown then never ends.
  explicit SignalWaiter(std::chrono::seconds stop_limit);

  // Sets the function that WaitFor() calls for SIGHUP. It never returns that signal.
  void OnHangup(std::function<void()> handler) { on_hangup_ = std::move(handler); }

  // Returns the next signal, or 0 if none arrives within `limit`.
  int WaitFor(std::chrono::milliseconds limit) const;

  // Lets SIGTERM and SIGINT end the process at once from now on.
  static void Release();

 private:
  const std::chrono::seconds stop_limit_;
  sigset_t set_{};
  std::function<void()> on_hangup_ = [] {};
};

}  // namespace kvorum
