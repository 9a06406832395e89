#pragma once

#include <functional>
#include <map>
#include <memory>

#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.grpc.pb.h"
#include "server/base/ids.h"
#include "server/base/mutex.h"
#include "server/base/worker_pool.h"
#include "server/net/host_lookup.h"
#include "server/raft/voter_set.h"
#include "server/rpc/compat/callback_threads.h"
#include "server/rpc/peer/peer_channels.h"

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
  struct Call;

  void Finish(const raft::Voter& voter, const absl::StatusOr<v1::BirthResponse>& answer)
      EXCLUDES_LOCK(mutex_);
  void LookUp(const raft::PeerAddress& address) REQUIRES_LOCK(mutex_);
  void EndCalls() EXCLUDES_LOCK(mutex_);

  // First, because a channel can be destroyed on the thread that ends its last call.
  CallbackThreads threads_;
  const std::shared_ptr<Security> security_;
  const OnAnswer on_answer_;
  HostLookup lookup_;
  Mutex mutex_;
  CondVar ended_;
  PeerChannels channels_ GUARDED_BY(mutex_);
  std::map<ReplicaKey, std::unique_ptr<Call>> calls_ GUARDED_BY(mutex_);  // in flight
  bool is_stopped_ GUARDED_BY(mutex_) = false;
  WorkerPool worker_{1};  // last, because its tasks use the other members
};

}  // namespace kvorum::rpc
