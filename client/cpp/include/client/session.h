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

// Returns CLOCK_BOOTTIME. Unlike the steady clock, it advances while this machine sleeps, as the
// controllers' clocks do.
std::chrono::nanoseconds TimeSinceBoot();

class SessionGroup;

enum class SessionState {
  kConnected,
  kSuspended,  // no renewal was confirmed for half the TTL, but the session is still valid
  kLost,       // 90% of the TTL has passed, someone ended the session, or its group was closed
  kClosed,     // by Close; never passed to a listener
};

using StateListener = std::function<void(SessionState)>;

struct SessionOptions {
  std::chrono::milliseconds ttl{10'000};  // time to live: 1 s to 1 h
  std::string description;                // for `kvorumctl session list`; at most 256 bytes
  // Called once when the session is lost, on its own thread; not for Close. It must not destroy the
  // session.
  std::function<void()> on_lost;
  // Called for each change of state, on the thread of `on_lost` and before it. A slow listener
  // delays no renewal. It must not destroy the session.
  StateListener on_state;
  SessionGroup* group = nullptr;  // set by Kvorum (kvorum.h); must outlive the session
};

// A session that is renewed in the background until it is closed or lost. Entries that are put with
// its id are removed when it ends. Owned by the application; the client must outlive it.
// Thread-safe.
class Session {
 public:
  static Result<std::unique_ptr<Session>> Open(ControllerClient& client,
                                               SessionOptions options = {},
                                               const CallOptions& call = {});
  ~Session();  // closes
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  const std::string& id() const { return id_; }

  // Returns the TimeSinceBoot before which no controller expires the session, which is 90% of the
  // TTL after the last confirmed renewal was sent. Returns zero once the session is lost or closed.
  std::chrono::nanoseconds valid_until() const;
  // Returns true if the session cannot have expired. It reads the clock, so it is correct right
  // after a pause of the process. Once false, it stays false.
  bool IsValid() const;
  SessionState state() const;

  // Starts to report changes to `listener`, beginning with kSuspended if that is the current state.
  // Returns false and reports nothing if the session is no longer valid or already has a listener.
  bool ReportTo(StateListener listener);

  // Ends the session. After an error, renewals stop and the session expires.
  std::optional<CallError> Close();

 private:
  friend class SessionGroup;

  Session(ControllerClient& client, SessionOptions options, std::string id,
          std::chrono::nanoseconds sent);

  // Renews until the session is closed or lost.
  void Keep(std::chrono::nanoseconds sent);
  // Marks the session as lost. CloseIfAbandoned then ends it, once the listener has returned.
  void Abandon();
  void CloseIfAbandoned();
  void Report(const StateListener& listener);
  // These two require mutex_.
  void StartReporter(StateListener listener);
  SessionState StateAt(std::chrono::nanoseconds now) const;

  ControllerClient& client_;
  const SessionOptions options_;
  const std::string id_;

  mutable std::mutex mutex_;  // guards the next five; never held during a call
  std::condition_variable changed_;
  std::chrono::nanoseconds valid_until_;
  bool is_closed_ = false;
  bool is_abandoned_ = false;
  bool is_reporting_ = false;

  // Last, because they use the other members.
  std::thread keeper_;
  std::thread reporter_;
};

// Returns a listener that calls `on_state` and `on_lost` of `options`, or null if neither is set.
StateListener ListenerOf(const SessionOptions& options);

}  // namespace kvorum::client
