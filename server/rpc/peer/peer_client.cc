#include "server/rpc/peer/peer_client.h"

#include <grpc/support/time.h>
#include <grpcpp/client_context.h>

#include <functional>
#include <optional>
#include <type_traits>
#include <utility>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/overloaded.h"
#include "server/rpc/peer/raft_codec.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {

// One request on its way. Kept alive by gRPC's callback; shared only so that it can be cancelled
// without holding the mutex.
struct PeerClient::Call {
  explicit Call(CallbackThreads& threads) : hold(threads) {}
  virtual ~Call() = default;

  const CallbackThreads::Hold hold;
  // On the call's connection; what becomes of it goes to `client`. `self` is this.
  virtual void Invoke(PeerClient& client, const CallPointer& self) = 0;

  NodeId to;
  raft::PeerAddress address;
  raft::CorrelationId id;
  PeerConnectionPointer connection;      // null: waits for it
  grpc::ClientContext context;           // refers to the connection's channel: dies first
  std::optional<Duration> poll_timeout;  // of a fetch that waits for news, which may take a stream
  std::shared_ptr<FetchStream> stream;   // null: it is a call of its own

  grpc::ClientContext& used_context() { return stream != nullptr ? stream->context() : context; }
};

namespace {

// A leader that leads has a majority's echoes within a round trip or two.
constexpr Duration kBarrierTimeout = std::chrono::seconds(1);
// Short enough to repeat a batch before its writes time out.
constexpr Duration kWritesTimeout = std::chrono::seconds(3);

using Stubs = v1::RaftService::StubInterface::async_interface;

// A method of RaftService, as its stub has it for callbacks.
template <typename Request, typename Response>
using StubMethod = void (Stubs::*)(grpc::ClientContext*, const Request*, Response*,
                                   std::function<void(grpc::Status)>);

}  // namespace

template <typename Request, typename Response>
struct PeerClient::TypedCall : PeerClient::Call {
  TypedCall(CallbackThreads& threads, StubMethod<Request, Response> stub_method)
      : Call(threads), method(stub_method) {}

  void Invoke(PeerClient& client, const CallPointer& self) override {
    auto done = [this, &client, self](const grpc::Status& status) {
      absl::StatusOr<raft::RaftResponse> decoded;
      if (status.ok()) {
        if (auto message = Decode(response); message.ok()) {
          decoded = *std::move(message);
        } else {
          decoded = message.status();
        }
      }
      client.OnFinished(self, status, std::move(decoded));
    };
    if constexpr (std::is_same_v<Request, v1::FetchRequest>) {
      if (stream != nullptr) {
        stream->Fetch(request, response, std::move(done));
        return;
      }
    }
    (connection->stub->async()->*method)(&context, &request, &response, std::move(done));
  }

  const StubMethod<Request, Response> method;
  Request request;
  Response response;
};

PeerClient::PeerClient(PeerResponses& responses, HostLookup::Resolver resolver,
                       std::shared_ptr<Security> security)
    : responses_(responses),
      security_(std::move(security)),
      lookup_(std::move(resolver)),
      channels_(security_) {}

PeerClient::~PeerClient() { Stop(); }

void PeerClient::Send(raft::SendRequest send) {
  const auto call = [&]<typename Request, typename Response>(const auto& message,
                                                             StubMethod<Request, Response> method) {
    const auto made = std::make_shared<TypedCall<Request, Response>>(threads_, method);
    made->to = send.to.key.node_id;
    made->address = send.to.address;
    made->id = send.id;
    // A span, not a point in time: it does not move when somebody sets the wall clock.
    made->context.set_deadline(gpr_time_from_nanos(send.timeout.count(), GPR_TIMESPAN));
    Encode(message, made->request);
    if constexpr (std::is_same_v<Request, v1::FetchRequest>) {
      if (message.max_wait_ms > 0) {
        made->poll_timeout = send.timeout;
      }
    }
    Submit(made);
  };
  std::visit(
      Overloaded{
          [&](const raft::VoteRequest& message) { call(message, &Stubs::Vote); },
          [&](const raft::BeginQuorumEpochRequest& message) {
            call(message, &Stubs::BeginQuorumEpoch);
          },
          [&](const raft::EndQuorumEpochRequest& message) {
            call(message, &Stubs::EndQuorumEpoch);
          },
          [&](const raft::FetchRequest& message) { call(message, &Stubs::Fetch); },
          [&](const raft::FetchSnapshotRequest& message) { call(message, &Stubs::FetchSnapshot); },
          [&](const raft::UpdateVoterRequest& message) { call(message, &Stubs::UpdateRaftVoter); }},
      send.request);
}

void PeerClient::Submit(const CallPointer& call) {
  CallPointer replaced;
  bool is_connected = false;
  {
    MutexLock lock(mutex_);
    if (stopping_) {
      return;
    }
    call->connection = FindOrLookUp(call->address);
    is_connected = call->connection != nullptr;
    Peer& peer = peers_[call->to];
    replaced = std::exchange(peer.newest, call);
    if (replaced != nullptr) {
      peer.fetches.Reset();
    } else if (is_connected && call->poll_timeout.has_value()) {
      call->stream =
          peer.fetches.Choose(threads_, call->connection, *call->poll_timeout, ReadSteadyTime());
    }
    if (is_connected) {
      calls_.insert(call);
    }
  }
  if (replaced != nullptr) {
    replaced->used_context().TryCancel();  // nothing happens if it has finished
  }
  if (is_connected) {
    call->Invoke(*this, call);
  } else {
    // The probe that asks nobody ends with its time limit.
    probe_.Probe({}, [this, call](ProbeResult) { GiveUp(call); });
  }
}

PeerConnectionPointer PeerClient::FindOrLookUp(const raft::PeerAddress& address) {
  const TimePoint now = ReadClock().now;
  if (PeerConnectionPointer connection = channels_.Find(address, now)) {
    return connection;
  }
  LookUp(address, now);
  return channels_.Find(address, now);
}

void PeerClient::LookUp(const raft::PeerAddress& address, TimePoint now) {
  if (!stopping_) {
    channels_.LookUp(address, now, lookup_, [this, address](SocketAddresses found) {
      OnLookedUp(address, std::move(found));
    });
  }
}

void PeerClient::OnLookedUp(const raft::PeerAddress& address, SocketAddresses found) {
  std::vector<CallPointer> ready;
  {
    MutexLock lock(mutex_);
    if (stopping_) {
      return;
    }
    channels_.OnLookedUp(address, std::move(found), ReadClock().now);
    ready = TakeWaiting(address);
  }
  for (const CallPointer& call : ready) {
    call->Invoke(*this, call);
  }
}

std::vector<PeerClient::CallPointer> PeerClient::TakeWaiting(const raft::PeerAddress& address) {
  std::vector<CallPointer> ready;
  const PeerConnectionPointer connection = channels_.Find(address, ReadClock().now);
  for (auto& [id, peer] : peers_) {
    const CallPointer& call = peer.newest;
    if (connection != nullptr && call != nullptr && call->connection == nullptr &&
        call->address == address) {
      call->connection = connection;
      calls_.insert(call);
      ready.push_back(call);
    }
  }
  return ready;
}

void PeerClient::GiveUp(const CallPointer& call) {
  {
    MutexLock lock(mutex_);
    Peer& peer = peers_[call->to];
    if (stopping_ || peer.newest != call || call->connection != nullptr) {
      return;
    }
    peer.newest = nullptr;
  }
  Fail(*call, raft::SendFailure::kOther,
       fmt::format("no address of {} is known", call->address.host));
}

// A call to the leader beside those of Raft.
template <typename Request, typename Response>
struct PeerClient::LeaderCall : PeerClient::Call {
  using Call::Call;
  void Invoke(PeerClient& client, const CallPointer& self) override {
    (connection->stub->async()->*method)(
        &context, request.get(), &response, [this, &client, self](const grpc::Status& status) {
          if (!status.ok()) {
            done(absl::UnavailableError(absl::string_view(status.error_message())));
          } else if (absl::Status stranger = client.security_->CheckAnswerer(context, to);
                     !stranger.ok()) {
            done(std::move(stranger));
          } else {
            done(std::move(response));
          }
          client.Forget(self);
        });
  }

  StubMethod<Request, Response> method = nullptr;
  std::shared_ptr<const Request> request;
  Response response;
  std::function<void(absl::StatusOr<Response>)> done;
};

bool PeerClient::SendReadBarrier(const raft::Voter& leader, v1::ReadBarrierRequest request,
                                 BarrierDone done) {
  const auto call =
      std::make_shared<LeaderCall<v1::ReadBarrierRequest, v1::ReadBarrierResponse>>(threads_);
  call->method = &Stubs::ReadBarrier;
  call->request = std::make_shared<const v1::ReadBarrierRequest>(std::move(request));
  call->done = std::move(done);
  return CallLeader(leader, call, kBarrierTimeout);
}

bool PeerClient::SendWrites(const raft::Voter& leader,
                            const std::shared_ptr<const v1::ForwardWritesRequest>& request,
                            const WritesDone& done) {
  const auto call =
      std::make_shared<LeaderCall<v1::ForwardWritesRequest, v1::ForwardWritesResponse>>(threads_);
  call->method = &Stubs::ForwardWrites;
  call->request = request;
  call->done = done;
  return CallLeader(leader, call, kWritesTimeout);
}

bool PeerClient::CallLeader(const raft::Voter& leader, const CallPointer& call, Duration timeout) {
  call->to = leader.key.node_id;
  call->context.set_deadline(gpr_time_from_nanos(timeout.count(), GPR_TIMESPAN));
  {
    MutexLock lock(mutex_);
    call->connection = stopping_ ? nullptr : FindOrLookUp(leader.address);
    if (call->connection == nullptr) {
      return false;
    }
    calls_.insert(call);
  }
  call->Invoke(*this, call);
  return true;
}

void PeerClient::OnFinished(const CallPointer& call, const grpc::Status& status,
                            absl::StatusOr<raft::RaftResponse> response) {
  if (Settle(call, status)) {
    Report(call, status, std::move(response));
  }
  Forget(call);
}

void PeerClient::Forget(const CallPointer& call) {
  MutexLock lock(mutex_);
  calls_.erase(call);
  calls_changed_.NotifyAll();
}

bool PeerClient::Settle(const CallPointer& call, const grpc::Status& status) {
  MutexLock lock(mutex_);
  const auto peer = peers_.find(call->to);
  if (stopping_ || peer == peers_.end() || peer->second.newest != call) {
    return false;
  }
  peer->second.newest = nullptr;
  if (!status.ok()) {
    peer->second.fetches.Reset();
  }
  return true;
}

void PeerClient::Report(const CallPointer& call, const grpc::Status& status,
                        absl::StatusOr<raft::RaftResponse> response) {
  if (status.error_code() == grpc::StatusCode::UNAVAILABLE) {
    probe_.Probe(call->connection->addresses,
                 [this, call, why = status.error_message()](ProbeResult result) {
                   OnProbed(*call, result, why);
                 });
    return;
  }
  if (!status.ok()) {
    Fail(*call, raft::SendFailure::kOther, status.error_message());
    return;
  }
  if (!response.ok()) {
    Fail(*call, raft::SendFailure::kOther,
         fmt::format("malformed response: {}", response.status().ToString()));
    return;
  }
  if (const absl::Status stranger = security_->CheckAnswerer(call->used_context(), call->to);
      !stranger.ok()) {
    if (absl::IsUnauthenticated(stranger)) {
      // The peer may have renewed its certificate since this connection was opened.
      MutexLock lock(mutex_);
      channels_.Reconnect(call->address, call->connection);
    }
    Fail(*call, raft::SendFailure::kOther, MessageOf(stranger));
    return;
  }
  {
    MutexLock lock(mutex_);
    channels_.OnAnswered(call->address);
    peers_[call->to].is_hurried = false;
  }
  NoteReachable(call->to, true, "");
  responses_.OnRaftResponse(call->to, call->id, *std::move(response));
}

void PeerClient::Fail(const Call& call, raft::SendFailure failure, const std::string& why) {
  NoteReachable(call.to, false, why);
  responses_.OnSendFailure(call.to, call.id, failure);
  // Its host may have moved: a later request goes to where it is found.
  MutexLock lock(mutex_);
  const TimePoint now = ReadClock().now;
  channels_.OnFailed(call.address, now);
  LookUp(call.address, now);
}

void PeerClient::OnProbed(const Call& call, ProbeResult result, const std::string& why) {
  if (result == ProbeResult::kConnected && MayHurry(call.to)) {
    // Somebody listens again: do not sit out the rest of the channel's back-off.
    grpc::experimental::ChannelResetConnectionBackoff(call.connection->channel.get());
  }
  Fail(call,
       result == ProbeResult::kRefused ? raft::SendFailure::kRefused : raft::SendFailure::kOther,
       why);
}

// With TLS it may be there and refuse us: that must not become a handshake every few milliseconds.
bool PeerClient::MayHurry(NodeId peer) {
  MutexLock lock(mutex_);
  return !std::exchange(peers_[peer].is_hurried, security_->settings().connects_with_tls());
}

void PeerClient::NoteReachable(NodeId peer, bool reachable, const std::string& why) {
  {
    MutexLock lock(mutex_);
    if (std::exchange(peers_[peer].reachable, reachable) == reachable) {
      return;
    }
  }
  if (reachable) {
    LogInfo("rpc", "peer={} is reachable again", peer);
  } else {
    LogInfo("rpc", "peer={} does not answer: {}", peer, why);
  }
}

void PeerClient::CancelAll() {
  std::set<CallPointer> calls;
  {
    MutexLock lock(mutex_);
    stopping_ = true;
    calls = calls_;
  }
  for (const CallPointer& call : calls) {
    call->used_context().TryCancel();
  }
}

void PeerClient::Stop() {
  CancelAll();
  {
    MutexLock lock(mutex_);
    while (!calls_.empty()) {
      calls_changed_.Wait(mutex_);
    }
  }
  lookup_.Stop();
  probe_.Stop();
  {
    MutexLock lock(mutex_);
    peers_.clear();
    channels_.Clear();
  }
}

}  // namespace kvorum::rpc
