#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <set>
#include <thread>

#include "client/cpp/src/node_runtime.h"
#include "client/retry.h"

namespace kvorum::client {

// Calls ClaimPartitions on its own thread, and passes the results to the node's Ownership. Owned by
// Node; thread-safe.
class LeaseKeeper {
 public:
  LeaseKeeper(ControllerClient& client, NodeRuntime& node, std::chrono::milliseconds lease);

  // Makes the next call start immediately.
  void Wake();
  void Decline(int64_t token);
  // Returns once all claims are released, or the lease has ended.
  void Leave();

 private:
  using Clock = std::chrono::steady_clock;

  void Run();
  v1::ClaimPartitionsRequest NextRequest();
  // Makes one call. Returns the time until the next, or nullopt if there is none.
  std::optional<std::chrono::milliseconds> Synchronize();
  void Apply(const v1::ClaimPartitionsResponse& response, Ownership::Time sent);

  ControllerClient& client_;
  NodeRuntime& node_;
  const std::chrono::milliseconds lease_;
  // These two belong to the thread.
  int64_t highest_token_ = 0;
  Backoff pauses_;

  std::mutex mutex_;  // guards all below
  std::condition_variable wake_;
  bool is_due_ = false;
  std::optional<Clock::time_point> leave_by_;
  std::set<int64_t> declined_;

  std::thread thread_;
};

}  // namespace kvorum::client
