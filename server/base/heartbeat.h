#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "server/base/time.h"

namespace kvorum {

// A thread with a heartbeat must not wait for work longer than this.
inline constexpr std::chrono::milliseconds kHeartbeatInterval{1000};

enum class ThreadKind {
  kLoop,    // its tasks are short, and requests wait for it
  kWorker,  // one task can take many seconds
};

// Shows that a thread makes progress. The thread calls Beat between its tasks, and regularly while
// it is idle. ListHeartbeats includes the object for as long as it exists. Thread-safe.
class Heartbeat {
 public:
  struct Reading {
    std::string name;
    ThreadKind kind = ThreadKind::kLoop;
    Duration silence{};  // since the last beat
  };

  Heartbeat(std::string name, ThreadKind kind);
  ~Heartbeat();
  Heartbeat(const Heartbeat&) = delete;
  Heartbeat& operator=(const Heartbeat&) = delete;

  void Beat() { last_beat_.store(std::chrono::steady_clock::now(), std::memory_order_relaxed); }
  // Returns the time at which an idle thread must call Beat again.
  std::chrono::steady_clock::time_point next_beat() const {
    return last_beat_.load(std::memory_order_relaxed) + kHeartbeatInterval;
  }
  Reading Read() const;

 private:
  const std::string name_;
  const ThreadKind kind_;
  std::atomic<std::chrono::steady_clock::time_point> last_beat_ = std::chrono::steady_clock::now();
};

// Reads all heartbeats of this process.
std::vector<Heartbeat::Reading> ListHeartbeats();

// Runs a task on a loop after a delay.
using LoopTimer = std::function<void(Duration delay, std::function<void()> task)>;

// Gives a loop with timers a heartbeat, which ends when the loop destroys its pending tasks.
void BeatOnTimer(std::string name, const LoopTimer& timer);

}  // namespace kvorum
