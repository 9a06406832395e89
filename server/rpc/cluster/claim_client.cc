#include "server/rpc/cluster/claim_client.h"

#include <grpc/support/time.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <utility>

#include "server/base/time.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

// Allows for the peer to sync a file or two before it responds.
constexpr Duration kBirthTimeout = std::chrono::seconds(2);

absl::StatusOr<v1::BirthResponse> ToAnswer(const grpc::Status& status,
                                           const v1::BirthResponse& response) {
  if (status.ok()) {
    return response;
  }
  return absl::Status(static_cast<absl::StatusCode>(status.error_code()), status.error_message());
}

}  // namespace

struct ClaimClient::Call {
  explicit Call(CallbackThreads& threads) : hold(threads) {}

  const CallbackThreads::Hold hold;
  PeerConnectionPointer connection;
  std::unique_ptr<v1::ClusterService::Stub> stub;
  grpc::ClientContext context;  // destroyed before the channel that it refers to
  v1::BirthRequest request;
  v1::BirthResponse response;
};

ClaimClient::ClaimClient(std::shared_ptr<Security> security, OnAnswer on_answer)
    : security_(std::move(security)), on_answer_(std::move(on_answer)), channels_(security_) {}

ClaimClient::~ClaimClient() { Stop(); }

void ClaimClient::Ask(const raft::Voter& voter, const v1::BirthRequest& request) {
  MutexLock lock(mutex_);
  if (is_stopped_ || calls_.contains(voter.key)) {
    return;
  }
  if (channels_.Find(voter.address, ReadClock().now) == nullptr) {
    LookUp(voter.address);
  }
  const PeerConnectionPointer connection = channels_.Find(voter.address, ReadClock().now);
  if (connection == nullptr) {
    return;  // the host is being resolved, and the caller will retry
  }
  std::unique_ptr<Call>& call = calls_[voter.key];
  call = std::make_unique<Call>(threads_);
  call->connection = connection;
  call->stub = v1::ClusterService::NewStub(connection->channel);
  call->request = request;
  call->context.set_deadline(gpr_time_from_nanos(kBirthTimeout.count(), GPR_TIMESPAN));
  call->stub->async()->Birth(
      &call->context, &call->request, &call->response,
      [this, voter, call = call.get()](const grpc::Status& status) {
        absl::StatusOr<v1::BirthResponse> answer = ToAnswer(status, call->response);
        if (absl::Status stranger = status.ok()
                                        ? security_->CheckAnswerer(call->context, voter.key.node_id)
                                        : absl::OkStatus();
            !stranger.ok()) {
          answer = std::move(stranger);
        }
        // The pool never refuses, because it holds at most one task for each voter.
        worker_.Submit([this, voter, answer](const absl::Status&) { Finish(voter, answer); });
      });
}

void ClaimClient::LookUp(const raft::PeerAddress& address) {
  channels_.LookUp(address, ReadClock().now, lookup_, [this, address](SocketAddresses found) {
    MutexLock lock(mutex_);
    channels_.OnLookedUp(address, std::move(found), ReadClock().now);
  });
}

void ClaimClient::Finish(const raft::Voter& voter,
                         const absl::StatusOr<v1::BirthResponse>& answer) {
  on_answer_(voter.key, answer);
  MutexLock lock(mutex_);
  if (answer.ok()) {
    channels_.OnAnswered(voter.address);
  } else if (!is_stopped_) {
    channels_.OnFailed(voter.address, ReadClock().now);
    LookUp(voter.address);
  }
  calls_.erase(voter.key);
  ended_.NotifyAll();
}

void ClaimClient::EndCalls() {
  MutexLock lock(mutex_);
  is_stopped_ = true;
  for (const auto& [replica, call] : calls_) {
    call->context.TryCancel();
  }
  while (!calls_.empty()) {
    ended_.Wait(mutex_);
  }
}

void ClaimClient::Stop() {
  EndCalls();
  lookup_.Stop();
  MutexLock lock(mutex_);
  channels_.Clear();
}

}  // namespace kvorum::rpc
