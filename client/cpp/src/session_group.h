#pragma once

#include <chrono>
#include <condition_variable>
#include <future>
#include <list>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "client/cpp/src/outage_log.h"
#include "client/session.h"

namespace kvorum::client {

// Returns the error of every call on a closed Kvorum.
CallError ClosedError();

// The sessions of one Kvorum, which are closed together and share its log. Thread-safe.
class SessionGroup {
 public:
  explicit SessionGroup(WarningListener on_warning) : on_warning_(std::move(on_warning)) {}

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
  // Returns the log of `group`, or null if `group` is null.
  static WarningListener LogOf(const SessionGroup* group);

 private:
  const WarningListener on_warning_;

  mutable std::mutex mutex_;  // guards all below; taken before the mutex of a session
  std::condition_variable removed_;
  std::set<Session*> sessions_;
  bool is_closed_ = false;
  std::list<std::shared_future<void>> discards_;  // last, because its destructor waits for them
};

}  // namespace kvorum::client
