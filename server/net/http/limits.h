#pragma once

#include <chrono>
#include <cstddef>

#include "server/base/time.h"

namespace kvorum::http {

// A response is writable while it has fewer unsent bytes than this. It also limits one write to
// the socket.
inline constexpr size_t kMaxUnsentBytes = size_t{256} << 10;

// README.md explains these. A time limit is enforced up to two ticks late.
struct Limits {
  size_t head_bytes = size_t{16} << 10;
  Duration head = std::chrono::seconds(10);
  Duration body = std::chrono::seconds(30);
  Duration send = std::chrono::seconds(60);  // for a complete response that makes no progress
  Duration idle = std::chrono::minutes(10);  // between requests of HTTP/1.1
  Duration ping_after = std::chrono::seconds(60);
  Duration ping_reply = std::chrono::seconds(20);
  Duration linger = std::chrono::seconds(2);    // for the client to close after the last response
  Duration shutdown = std::chrono::seconds(2);  // for open requests to finish when the server stops
  Duration tick = std::chrono::milliseconds(500);
  bool keeps_alive = true;  // if false, a connection serves one request, and not in HTTP/2
};

// Measures a wait without reading a clock. It counts from the first check after Restart.
class TickTimer {
 public:
  void Restart() {
    is_running_ = true;
    since_ = kNever;
  }
  void Stop() { is_running_ = false; }

  bool HasExpired(TimePoint now, Duration limit) {
    if (since_ == kNever) {
      since_ = now;
    }
    return is_running_ && now - since_ >= limit;
  }

 private:
  bool is_running_ = false;
  TimePoint since_ = kNever;
};

}  // namespace kvorum::http
