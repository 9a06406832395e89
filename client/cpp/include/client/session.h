#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "client/controller_client.h"

namespace kvorum::client {

// CLOCK_BOOTTIME. Unlike the steady clock it runs on while the machine sleeps, as the controllers'
// clocks do meanwhile.
std::chrono::nanoseconds TimeSinceBoot();

struct SessionOptions {
  std::chrono::milliseconds ttl{10'000};  // time to live: 1 s to 1 h
  std::string description;                // for `kvorumctl session list`; at most 256 bytes
  // Called once when the session is lost, on its own thread; not for Close. It must not destroy the
  // session.
  std::function<void()> on_lost;
};

// A session that is renewed in the background until it is closed or lost. Entries that are put with
// its id are removed when it ends. Owned by the application; the client must outlive it.
// Thread-safe.
class Session {
 public:
  static Result<std::unique_ptr<Session>> Open(ControllerClient& client,
                                               SessionOptions options = {});
  ~Session();  // closes
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  const std::string& id() const { return id_; }

  // The TimeSinceBoot until which no controller lets the session expire: nine tenths of its time to
  // live after the last answered renewal was sent. Zero once it is known to be lost, or closed.
  std::chrono::nanoseconds valid_until() const;
  // Reads the clock, so it is right at once after the process was stopped. False is final.
  bool IsValid() const;

  // Ends the session. After an error it is renewed no more, and expires.
  std::optional<CallError> Close();

 private:
  Session(ControllerClient& client, SessionOptions options, std::string id,
          std::chrono::nanoseconds sent);

  // Renews until the session is closed (false) or lost (true).
  bool Keep(std::chrono::nanoseconds sent);

  ControllerClient& client_;
  const SessionOptions options_;
  const std::string id_;

  mutable std::mutex mutex_;  // guards the next three; never held during a call
  std::condition_variable closed_;
  std::chrono::nanoseconds valid_until_;
  bool is_closed_ = false;

  std::thread keeper_;  // last: it uses the others
};

}  // namespace kvorum::client
