#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "kvorum/v1/raft.pb.h"
#include "server/base/mutex.h"
#include "server/rpc/api/forwarder.h"
#include "server/rpc/peer/peer_calls.h"

namespace kvorum::rpc {

// Passes a follower's small writes to the leader in batches, without a visit to the node loop. It
// has a connection of its own, so that it cannot delay Raft's messages. A batch has the writes of
// one caller, because the leader serves callers in turn and answers a batch as a whole. Owned by
// Forwarder; thread-safe.
class Relay {
 public:
  static constexpr size_t kMaxRequestBytes = 4096;

  struct Write {
    std::shared_ptr<Forwarder::Call> call;
    // Runs instead of the call's `done` if the leader has certainly not executed the write.
    std::function<void()> fall_back;
  };

  Relay(NodeRunner& runner, http::SharedLoop& loop, std::shared_ptr<Security> security);

  // Sends `write` at most once.
  void Send(Write write) EXCLUDES_LOCK(mutex_);
  // Ends the batches to the leaders before `epoch`, which may be hung. On the node loop.
  void EndBefore(Epoch epoch) EXCLUDES_LOCK(mutex_);
  // Lets later writes fall back, and ends the batches that are still open at `deadline`.
  void Stop(std::chrono::system_clock::time_point deadline) EXCLUDES_LOCK(mutex_);

 private:
  // Fewer would leave the leader idle for a round trip, and more would make the batches small. A
  // full batch leaves in any case, so that a long link does not limit the rate.
  static constexpr int kOpenBatchesPerCaller = 3;
  static constexpr size_t kMaxWritesPerBatch = 128;
  // The node is asked again after this time, so that a follower without a leader stops relaying.
  static constexpr Duration kLeaderCheckInterval = std::chrono::milliseconds(100);
  static constexpr Duration kLongestTimeout = std::chrono::seconds(30);

  struct Leader {
    raft::Voter voter;
    Epoch epoch;
  };
  struct Queue {
    std::deque<Write> waiting = {};
    int open_batches = 0;
  };
  // By the caller's address, certificate and login.
  using Queues = std::map<std::tuple<std::string, std::string, std::string>, Queue, std::less<>>;
  struct Batch {
    Queues::iterator queue;
    Epoch epoch;
    std::vector<Write> writes = {};
    uint64_t peer_call = 0;
  };
  // The writes whose `fall_back` must run once the lock is released.
  using Returned = std::vector<Write>;

  void CheckLeader(const Node& node, Returned& returned) REQUIRES_LOCK(mutex_);
  void Add(Write write, Returned& returned) REQUIRES_LOCK(mutex_);
  // Sends or returns the writes that need not wait, and removes the queue if it is idle.
  void Advance(Queues::iterator queue, Returned& returned) REQUIRES_LOCK(mutex_);
  void AdvanceAll(Returned& returned) REQUIRES_LOCK(mutex_);
  void StartBatch(Queues::iterator queue, Returned& returned) REQUIRES_LOCK(mutex_);
  // Does nothing if the batch has ended already.
  void EndBatch(uint64_t number, const absl::StatusOr<v1::RelayCallsResponse>& response)
      EXCLUDES_LOCK(mutex_);
  void FlushAndFallBack(const Returned& returned) EXCLUDES_LOCK(mutex_);

  NodeRunner& runner_;
  http::SharedLoop& loop_;
  const std::shared_ptr<Security> security_;

  Mutex mutex_;
  CondVar batch_ended_;
  std::optional<Leader> leader_ GUARDED_BY(mutex_);
  TimePoint next_leader_check_ GUARDED_BY(mutex_);
  std::optional<Epoch> epoch_of_old_leader_ GUARDED_BY(mutex_);  // which lacks RelayCalls
  bool is_stopped_ GUARDED_BY(mutex_) = false;
  Queues queues_ GUARDED_BY(mutex_);
  std::map<uint64_t, Batch> batches_ GUARDED_BY(mutex_);
  uint64_t last_batch_ GUARDED_BY(mutex_) = 0;

  PeerCalls calls_;  // last, because its callbacks use the other members
};

}  // namespace kvorum::rpc
