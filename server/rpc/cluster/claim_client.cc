#include "server/rpc/cluster/claim_client.h"

#include <chrono>
#include <utility>

#include "server/base/time.h"
#include "server/rpc/transport/shared_loop_heartbeat.h"

namespace kvorum::rpc {

ClaimClient::ClaimClient(std::shared_ptr<Security> security, OnAnswer on_answer)
    : on_answer_(std::move(on_answer)),
      calls_(loop_, std::move(security), PeerCalls::Services::kOthers) {
  StartHeartbeat("kv-claims", loop_);
}

ClaimClient::~ClaimClient() { Stop(); }

void ClaimClient::Ask(const raft::Voter& voter, const v1::BirthRequest& request) {
  // Allows for the peer to sync a file or two before it responds.
  constexpr Duration kTimeout = std::chrono::seconds(2);
  const auto done = [this, key = voter.key](const absl::StatusOr<v1::BirthResponse>& answer,
                                            const SocketAddresses& /*addresses*/) {
    // The pool never refuses, because it holds at most one task for each voter.
    worker_.Submit([this, key, answer](const absl::Status&) { Finish(key, answer); });
  };
  const MutexLock lock(mutex_);
  if (!asked_.contains(voter.key) &&
      calls_.Call<v1::BirthResponse>(voter, "/kvorum.v1.ClusterService/Birth", request, kTimeout,
                                     done) != 0) {
    asked_.insert(voter.key);
    loop_.Flush();
  }
}

void ClaimClient::Finish(const ReplicaKey& voter, const absl::StatusOr<v1::BirthResponse>& answer) {
  on_answer_(voter, answer);
  const MutexLock lock(mutex_);
  asked_.erase(voter);
  ended_.NotifyAll();
}

void ClaimClient::Stop() {
  calls_.Stop();
  const MutexLock lock(mutex_);
  while (!asked_.empty()) {
    ended_.Wait(mutex_);
  }
}

}  // namespace kvorum::rpc
