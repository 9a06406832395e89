#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "client/session.h"

namespace kvorum::client {

// Returns the error of every call on a closed Kvorum.
CallError ClosedError();

// The sessions of one Kvorum, which are closed together and share its log. Thread-safe.
class SessionGroup {
 public:
  explicit SessionGroup(std::function<void(const std::string&)> on_warning)
      : on_warning_(std::move(on_warning)) {}

  // Returns false if the group is closed.
  bool Add(Session& session);
  void Remove(Session& session);
  // Destroys `session`, and continues in the background if that takes longer than `wait`.
  void Discard(std::unique_ptr<Session> session, std::chrono::milliseconds wait);

  // Reports all sessions as lost and ends them in parallel, each after its listener has returned.
  // Waits for that, except on a listener's thread, where it would wait for itself.
  void Close();
  bool is_closed() const;
  static void MarkListenerThread();

  void Warn(const std::string& message) const;

 private:
  const std::function<void(const std::string&)> on_warning_;

  mutable std::mutex mutex_;  // guards all below; taken before the mutex of a session
  std::condition_variable removed_;
  std::set<Session*> sessions_;
  bool is_closed_ = false;
  std::list<std::shared_future<void>> discards_;  // last, because its destructor waits for them
};

// Warns about a failure that the client retries: at once, and then once a minute. Not thread-safe.
class OutageLog {
 public:
  // Logs nothing if `group` is null.
  OutageLog(const SessionGroup* group, std::string operation)
      : group_(group), operation_(std::move(operation)) {}

  void OnFailure(const CallError& error);
  void OnSuccess() { next_warning_ = {}; }

 private:
  const SessionGroup* const group_;
  const std::string operation_;
  std::chrono::nanoseconds next_warning_{};  // a TimeSinceBoot
};

}  // namespace kvorum::client
