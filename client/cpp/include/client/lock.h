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
  // Of the entry that is the lock.
  std::string name_space;
  std::string key;
  std::string value;
  // Options for the session of the lock. Its listeners are called only once the lock is acquired.
  SessionOptions session;
  // How long to wait for other holders. Absent: for ever; zero: not at all.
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
  // Waits in the lock's queue. Null: the wait is over or was stopped, and the queue is left.
  static Result<std::unique_ptr<Lock>> Acquire(ControllerClient& client,
                                               const LockOptions& options);

  // Greater than that of every earlier holder. Give it to whatever the lock protects, which should
  // refuse a lower one than it has seen: this process may be stopped right after IsHeld.
  int64_t number() const { return guard_.lock().lock_number(); }
  // For CommitRequest.preconditions: the transaction is carried out only while this lock is held.
  const v1::Precondition& guard() const { return guard_; }

  bool IsHeld() const { return session_->IsValid(); }
  const Session& session() const { return *session_; }

  // Changes the value, and keeps the number. SESSION_EXPIRED if the lock is lost.
  Result<v1::PutEntryResponse> SetValue(std::string value);
  // After an error the next waiter gets the lock when the session has expired.
  std::optional<CallError> Release() { return session_->Close(); }

 private:
  Lock(ControllerClient& client, const LockOptions& options, std::unique_ptr<Session> session,
       int64_t number);

  ControllerClient& client_;
  const std::unique_ptr<Session> session_;
  v1::Precondition guard_;
};

}  // namespace kvorum::client
