#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/net/admission.h"
#include "server/net/http/server.h"

namespace kvorum::http {

// The state that the loops of a Server share, so that each limit counts for the whole server. Owned
// by that server; thread-safe.
class LoopGroup {
 public:
  // The measurements of one tick of a loop.
  struct Reading {
    Duration busy_time{};
    Duration delay{};
    std::optional<Validity> first_to_expire = std::nullopt;  // of its clients' certificates
  };

  explicit LoopGroup(Server::Options options);

  const Server::Options& options() const { return options_; }
  net::Admission& admission() { return admission_; }

  // Assigns a new connection to the loop that has the fewest, and returns that loop. Loops with
  // equally many take turns, so that short connections are spread too.
  size_t Assign() EXCLUDES_LOCK(mutex_);
  // Ends an assignment, because the connection was closed or refused.
  void Release(size_t loop) EXCLUDES_LOCK(mutex_);

  // Counts a connection that was refused or cut off, and logs it unless there are too many.
  void Report(std::string_view problem);
  void CountHandshakeFailure() { ++handshake_failures_; }
  void OnTick(size_t loop, TimePoint now, const Reading& reading) EXCLUDES_LOCK(mutex_);

  Server::Numbers numbers() const EXCLUDES_LOCK(mutex_);

 private:
  const Server::Options options_;
  net::Admission admission_;
  std::atomic<int64_t> rejections_ = 0;
  std::atomic<int64_t> handshake_failures_ = 0;
  std::atomic<int64_t> recent_problems_ = 0;
  TimePoint log_interval_end_{};  // first loop only

  mutable Mutex mutex_;
  std::vector<int64_t> connections_ GUARDED_BY(mutex_);  // by loop
  std::vector<Reading> readings_ GUARDED_BY(mutex_);     // by loop
  size_t next_loop_ GUARDED_BY(mutex_) = 0;              // wins the next tie
};

}  // namespace kvorum::http
