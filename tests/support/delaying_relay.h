#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <list>
#include <string>
#include <thread>

namespace kvorum::testing {

// Forwards connections to another loopback port and delays every byte to simulate network latency.
// Owned by a test. It runs its own thread.
class DelayingRelay {
 public:
  // `delay` is the one-way latency.
  DelayingRelay(int port, int target_port, std::chrono::milliseconds delay);
  ~DelayingRelay();
  DelayingRelay(const DelayingRelay&) = delete;
  DelayingRelay& operator=(const DelayingRelay&) = delete;

  int64_t connection_count() const { return connection_count_; }  // total accepted

 private:
  using Clock = std::chrono::steady_clock;
  struct Chunk {
    Clock::time_point due;
    std::string bytes;  // empty at the end of the stream
  };
  struct Direction {
    int from = -1;  // -1 after the stream has ended
    int to = -1;
    std::deque<Chunk> chunks;
  };
  struct Connection {
    Direction there;
    Direction back;
  };

  void Run();
  void Accept();
  void Read(Direction& direction) const;
  // Writes the bytes that are due. Returns false if this direction is finished.
  static bool Deliver(Direction& direction, Clock::time_point now);
  int WaitMs() const;

  const int target_port_;
  const std::chrono::milliseconds delay_;
  const int listener_;
  const int stop_event_;
  std::atomic<int64_t> connection_count_ = 0;
  std::list<Connection> connections_;  // used only by the relay thread
  std::thread thread_;
};

}  // namespace kvorum::testing
