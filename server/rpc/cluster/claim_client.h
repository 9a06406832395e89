#pragma once

#include <functional>
#include <memory>
#include <set>

#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/base/ids.h"
#include "server/base/mutex.h"
#include "server/base/worker_pool.h"
#include "server/raft/voter_set.h"
#include "server/rpc/peer/peer_calls.h"

namespace kvorum::rpc {

// Sends Birth requests, which confirm directory ids, before a Node and its PeerClient exist. Owned
// by the composition root; thread-safe.
class ClaimClient {
 public:
  // Runs on the client's own thread, so it may write files.
  using OnAnswer = std::function<void(const ReplicaKey&, const absl::StatusOr<v1::BirthResponse>&)>;

  ClaimClient(std::shared_ptr<Security> security, OnAnswer on_answer);
  ~ClaimClient();
  ClaimClient(const ClaimClient&) = delete;
  ClaimClient& operator=(const ClaimClient&) = delete;

  // Sends `request`, unless the previous request to this voter is still in flight.
  void Ask(const raft::Voter& voter, const v1::BirthRequest& request) EXCLUDES_LOCK(mutex_);

  // Cancels the calls in flight. No callback runs afterwards. Idempotent.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  void Finish(const ReplicaKey& voter, const absl::StatusOr<v1::BirthResponse>& answer)
      EXCLUDES_LOCK(mutex_);

  const OnAnswer on_answer_;
  http::SharedLoop loop_{"kv-claims"};
  PeerCalls calls_;
  Mutex mutex_;
  CondVar ended_;
  std::set<ReplicaKey> asked_ GUARDED_BY(mutex_);  // whose answer has not been handled
  WorkerPool worker_{"kv-claim-store", 1};         // last, because its tasks use the other members
};

}  // namespace kvorum::rpc
