#pragma once

#include <chrono>
#include <condition_variable>
#include <future>
#include <list>
#include <mutex>
#include <thread>

#include "client/cpp/src/lease_state.h"
#include "client/cpp/src/node_runtime.h"
#include "client/cpp/src/outage_log.h"
#include "client/retry.h"

namespace kvorum::client {

// Sends the calls of a LeaseState from its own threads. Owned by Node; thread-safe, except for
// Start and Leave.
class LeaseKeeper {
 public:
  LeaseKeeper(ControllerClient& client, NodeRuntime& node, std::chrono::milliseconds lease);

  void Start();
  // Makes the next call start as soon as possible.
  void Wake();
  // Returns once all claims are released, or the lease has ended.
  void Leave();
  bool IsReady();
  bool IsProven();

 private:
  using Time = LeaseState::Time;
  // The time until the next call, or nullopt if it should follow after a short backoff.
  using Pause = std::optional<Time>;

  void Run();
  bool IsOver();
  // Starts a call, and waits a short time for it.
  Pause Step();
  Pause Renew(const LeaseState::Renewal& renewal);
  // Returns the time until the next attempt.
  Time OnFailure(const CallError& error);

  ControllerClient& client_;
  NodeRuntime& node_;
  const std::chrono::milliseconds lease_;
  // These three are guarded by the lock of the node's Ownership.
  LeaseState state_;
  bool has_failed_ = false;
  bool is_over_ = false;  // responses that are still outstanding are ignored

  OutageLog outage_{node_.options().on_warning, "renew the lease"};

  std::mutex mutex_;
  std::condition_variable wake_;
  bool is_due_ = false;  // guarded by mutex_
  Backoff retries_;      // guarded by mutex_

  std::list<std::future<Pause>> calls_;  // their destructors wait for them
  std::thread thread_;
};

}  // namespace kvorum::client
