#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "client/controller_client.h"
#include "client/session.h"

namespace kvorum::client {

struct LockOptions {
  // The namespace and key of the lock's entry.
  std::string name_space;
  std::string key;
  std::string value;
  // Options for the session of the lock. Its listeners are called only once the lock is acquired.
  SessionOptions session;
  // How long to wait for other holders. If absent, the wait is unlimited. Zero tries once.
  std::optional<std::chrono::milliseconds> wait;
  std::stop_token stop;  // ends the wait
  // If true, an outage is an error only when `wait` is over, and it is reported at most 3 s later.
  // If false, each call has the client's timeout, and a failure to open the session is an error.
  bool waits_through_outages = false;
};

// One acquisition of a lock, with a session of its own; released when destroyed. Owned by the
// application; the client must outlive it. Thread-safe.
class Lock {
 public:
  // Waits in the lock's queue. Leaves the queue and returns null if the wait times out or is
  // stopped.
  static Result<std::unique_ptr<Lock>> Acquire(ControllerClient& client,
                                               const LockOptions& options);

  // Returns the fencing token, which exceeds that of every earlier holder. The protected resource
  // should reject tokens below the highest it has seen, because this process can be paused right
  // after IsHeld.
  int64_t number() const { return guard_.lock().lock_number(); }
  // Returns a condition for CommitRequest.preconditions that holds only while this lock is held.
  const v1::Precondition& guard() const { return guard_; }

  bool IsHeld() const { return session_->IsValid(); }
  const Session& session() const { return *session_; }

  // Changes the value and keeps the fencing token. Fails with SESSION_EXPIRED if the lock is lost.
  Result<v1::PutEntryResponse> SetValue(std::string value);
  // Releases the lock. After an error, the next waiter gets it when the session expires.
  std::optional<CallError> Release() { return session_->Close(); }

 private:
  Lock(ControllerClient& client, const LockOptions& options, std::unique_ptr<Session> session,
       int64_t number);

  ControllerClient& client_;
  const std::unique_ptr<Session> session_;
  v1::Precondition guard_;
};

}  // namespace kvorum::client
