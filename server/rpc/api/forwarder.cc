#include "server/rpc/api/forwarder.h"

#include <grpcpp/generic/generic_stub.h>

#include <utility>

#include "server/base/errors.h"
#include "server/net/host_lookup.h"
#include "server/rpc/api/forwarded_call.h"
#include "server/rpc/api/relay.h"
#include "server/rpc/peer/peer_target.h"
#include "server/rpc/transport/status_codec.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

constexpr Duration kForwardDialTimeout = std::chrono::seconds(2);
constexpr Duration kForwardRedialPause = std::chrono::milliseconds(250);

// Unlike Channel::WaitForConnected, this returns as soon as the connection is refused.
bool AwaitFirstConnection(grpc::Channel& channel) {
  const auto deadline = std::chrono::system_clock::now() + kForwardDialTimeout;
  grpc_connectivity_state state = channel.GetState(/*try_to_connect=*/true);
  while (state != GRPC_CHANNEL_READY && state != GRPC_CHANNEL_TRANSIENT_FAILURE &&
         channel.WaitForStateChange(state, deadline)) {
    state = channel.GetState(/*try_to_connect=*/true);
  }
  return state == GRPC_CHANNEL_READY;
}

}  // namespace

struct Forwarder::Attempt {
  explicit Attempt(CallbackThreads& threads) : hold(threads) {}

  CallbackThreads::Hold hold;
  NodeId leader;
  Epoch epoch;
  std::shared_ptr<Call> call;
  std::unique_ptr<grpc::ClientContext> context;
};

Forwarder::Forwarder(NodeRunner& runner, Health& health, std::shared_ptr<Security> security,
                     http::SharedLoop& peer_loop)
    : runner_(runner),
      health_(health),
      security_(std::move(security)),
      relay_(std::make_unique<Relay>(runner, peer_loop, security_)) {
  health_.SetLeaderListener([this](Epoch epoch) {
    CancelBefore(epoch);
    relay_->EndBefore(epoch);
  });
}

Forwarder::~Forwarder() { health_.SetLeaderListener(nullptr); }

bool Forwarder::MayForward(const grpc::CallbackServerContext& call) const {
  return !health_.is_leader() && CanForward(*security_, call);
}

void Forwarder::Forward(const std::shared_ptr<Call>& call) {
  const bool is_running = runner_.Inspect([this, call](Now /*now*/, const Node& node) {
    const NodeId leader = node.core().heard_leader_id().value_or(NodeId(-1));
    const Epoch epoch = node.core().epoch();
    const raft::Voter* voter = node.core().voters().Find(leader);
    if (voter == nullptr || node.core().is_leader()) {
      call->done(call->refusal);
    } else if (const auto channel = FindChannel(voter->address)) {
      Send(channel, leader, epoch, call);
    } else {
      // Connect first, so that an unreachable leader leaves no outcome unknown.
      dialer_.Submit(
          [this, call, leader, epoch, address = voter->address](const absl::Status& status) {
            if (const auto dialed = status.ok() ? Dial(address) : nullptr) {
              Send(dialed, leader, epoch, call);
            } else {
              call->done(call->refusal);
            }
          });
    }
  });
  if (!is_running) {
    call->done(call->refusal);
  }
}

std::shared_ptr<grpc::Channel> Forwarder::FindChannel(const raft::PeerAddress& leader) {
  const MutexLock lock(mutex_);
  const bool is_ready = channel_ != nullptr && address_ == leader &&
                        channel_->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
  return is_ready ? channel_ : nullptr;
}

std::shared_ptr<grpc::Channel> Forwarder::Dial(const raft::PeerAddress& leader) {
  if (auto connected = FindChannel(leader)) {
    return connected;
  }
  if (const MutexLock lock(mutex_); address_ == leader && ReadSteadyTime() < next_dial_) {
    return nullptr;
  }
  const SocketAddresses found = ResolveWithin(leader.host, leader.port, kForwardDialTimeout);
  auto channel = found.empty() ? nullptr
                               : ConnectToPeer(leader, found,
                                               ReadSteadyTime() + kForwardDialTimeout, *security_);
  const bool is_connected = channel != nullptr && AwaitFirstConnection(*channel);
  const MutexLock lock(mutex_);
  address_ = leader;
  channel_ = is_connected ? std::move(channel) : nullptr;
  next_dial_ = ReadSteadyTime() + kForwardRedialPause;
  return channel_;
}

void Forwarder::Send(const std::shared_ptr<grpc::Channel>& channel, NodeId leader, Epoch epoch,
                     const std::shared_ptr<Call>& call) {
  const auto attempt = std::make_shared<Attempt>(threads_);
  attempt->leader = leader;
  attempt->epoch = epoch;
  attempt->call = call;
  // The new call inherits the deadline and the cancellation.
  attempt->context = grpc::ClientContext::FromCallbackServerContext(*call->context);
  DescribeOrigin(*security_, *call->context, ReadSteadyTime() - call->arrival, *attempt->context);
  bool is_current = false;
  if (const MutexLock lock(mutex_); epoch >= newest_epoch_) {
    is_current = attempts_.insert(attempt).second;
  }
  if (!is_current) {
    call->done(call->refusal);
    return;
  }
  grpc::GenericStub(channel).UnaryCall(
      attempt->context.get(), KVORUM_FORWARDED_PACKAGE + std::string(call->method), {},
      &call->request, call->response, [this, attempt](const grpc::Status& status) {
        {
          const MutexLock lock(mutex_);
          attempts_.erase(attempt);
        }
        attempt->call->done(ResultOf(*attempt, status));
      });
}

void Forwarder::CancelBefore(Epoch epoch) {
  std::set<std::shared_ptr<Attempt>> attempts;
  {
    const MutexLock lock(mutex_);
    newest_epoch_ = epoch;
    attempts = attempts_;
  }
  for (const auto& attempt : attempts) {
    if (attempt->epoch < epoch) {
      attempt->context->TryCancel();
    }
  }
}

grpc::Status Forwarder::ResultOf(const Attempt& attempt, const grpc::Status& status) {
  if (attempt.context->GetServerTrailingMetadata().contains(kOriginRefusedTrailer)) {
    return attempt.call->refusal;
  }
  if (status.ok() || !status.error_details().empty()) {
    if (security_->CheckAnswerer(*attempt.context, attempt.leader).ok()) {
      return status;
    }
    const MutexLock lock(mutex_);
    channel_ = nullptr;
  } else if (status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
    return attempt.call->refusal;  // the leader runs an earlier release
  } else if (status.error_code() == grpc::StatusCode::UNAVAILABLE) {
    const MutexLock lock(mutex_);
    channel_ = nullptr;  // it can lead to a proxy without backends, and another address may work
  }
  return UnknownForwardedOutcome();
}

}  // namespace kvorum::rpc
