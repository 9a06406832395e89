#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "client/controller_client.h"
#include "client/session.h"

namespace kvorum::client {

// An entry that exists until it is closed or its process dies. If its session is lost, it is
// written again with a new one. Created by Kvorum::Register, which must outlive it. Thread-safe.
class EphemeralEntry {
 public:
  ~EphemeralEntry();  // closes
  EphemeralEntry(const EphemeralEntry&) = delete;
  EphemeralEntry& operator=(const EphemeralEntry&) = delete;

  SessionState state() const;
  // Changes the value, also for later registrations. Fails while the entry is lost.
  std::optional<CallError> SetValue(std::string value);
  // Deletes the entry. After an error it remains until its session expires.
  std::optional<CallError> Close();

 private:
  friend class Kvorum;

  EphemeralEntry(ControllerClient& client, v1::PutEntryRequest request, SessionOptions options);

  std::optional<CallError> Start();
  // Writes the entry with a new session, which replaces the current one.
  std::optional<CallError> Register();
  // Passes the states of the current session to the listener.
  void Follow();
  void OnState(SessionState state);
  void RestoreIfDeleted();
  void RegisterAfterEachLoss();

  ControllerClient& client_;
  const std::string key_;
  const StateListener listener_;
  const SessionOptions options_;  // without the listeners

  // Held during each write, so that a registration cannot undo SetValue or Close.
  std::mutex writing_;
  v1::PutEntryRequest request_;  // guarded by writing_

  mutable std::mutex mutex_;  // taken after writing_
  std::condition_variable changed_;
  bool is_lost_ = false;  // guarded by mutex_; set once the listener has handled the loss
  // These two change only while both mutexes are held, and session_ only on the worker's thread.
  bool is_closed_ = false;
  std::unique_ptr<Session> session_;  // its destructor waits for OnState, so it follows the others

  std::thread worker_;
};

}  // namespace kvorum::client
