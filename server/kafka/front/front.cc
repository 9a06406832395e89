#include "server/kafka/front/front.h"

#include <fmt/format.h>

#include <type_traits>
#include <utility>

#include "server/base/overloaded.h"
#include "server/base/status_macros.h"
#include "server/kafka/front/access.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/wire/requests.h"
#include "server/metadata/acls/budget_owner.h"

namespace kvorum::kafka {
namespace {

constexpr int16_t kMetadataKey = 3;
constexpr size_t kMaxLoginRequestBytes = size_t{64} << 10;

absl::Status UnknownApi(int16_t key) {
  if (key == kMetadataKey) {
    return InvalidRequest(
        "the peer takes this controller for a broker; give it a broker's address, or use "
        "bootstrap.controllers");
  }
  return InvalidRequest(fmt::format("unknown or unsupported API key {}", key));
}

// Returns null for the requests that controller_mutation_rate does not limit.
template <typename Request>
std::shared_ptr<QuotaClient> QuotaClientOf(const Call& call, const CallerPtr& client) {
  constexpr int kFirstStrictVersion = kIsOneOf<Request, CreateTopicsRequest>   ? 6
                                      : kIsOneOf<Request, DeleteTopicsRequest> ? 5
                                                                               : 3;
  if (!kIsOneOf<Request, CreateTopicsRequest, DeleteTopicsRequest, CreatePartitionsRequest>) {
    return nullptr;
  }
  return std::make_shared<QuotaClient>(QuotaClient{
      client == nullptr ? "ANONYMOUS" : client->principal.substr(client->principal.find(':') + 1),
      call.client_id, call.version >= kFirstStrictVersion});
}

// A broker retries after NOT_CONTROLLER. An error for a single partition would freeze its ISR.
template <typename Request>
void RefuseAtGate(Exchange<Request>& call) {
  const Error error(ErrorReason::NOT_CONTROLLER, "this broker does not follow this controller");
  if constexpr (std::is_same_v<Request, CreateTopicsRequest>) {
    for (const auto& topic : call.request.topics) {
      call.response.topics.push_back({.name = topic.name});
      error.CopyTo(call.response.topics.back());
    }
  } else {
    error.CopyTo(call.response);
  }
  call.Finish();
}

}  // namespace

Front::Front(FrontConfig config, Backend& backend, Host& host, LoginHost* login_host,
             FencingHost* fencing_host)
    : backend_(backend),
      host_(host),
      login_host_(login_host),
      state_{.config = std::move(config)},
      logins_(state_, login_host),
      gate_(state_, host),
      fetches_(state_, backend, host, gate_),
      prober_(std::bind_front(&Host::TryPort, &host)),
      missing_(state_, backend, host, prober_),
      early_fencing_(state_, backend, host, prober_, fencing_host),
      visibility_(state_, fetches_, host) {}

void Front::OnFacts(std::vector<Fact> facts) {
  const auto acls = state_.image.acls;
  const auto credentials = state_.image.credentials;
  for (Fact& fact : facts) {
    std::visit(
        Overloaded{[this](const publish::CommittedUpdate& update) { fetches_.OnCommit(update); },
                   [this](ImageSummary& image) { state_.image = std::move(image); },
                   [this](publish::LeaderView& leader) { state_.leader = std::move(leader); },
                   [this](publish::Freshness freshness) { state_.freshness = freshness; }},
        fact);
  }
  // This comes first, so that a parked fetch never receives the commit that revokes its access.
  if (acls != state_.image.acls || credentials != state_.image.credentials) {
    for (const ConnectionId connection : logins_.connections()) {
      if (const std::string why = logins_.WhyRevoked(connection); !why.empty()) {
        host_.Close(connection, why);
      }
    }
  }
  OnTimer();
}

void Front::OnConnected(ConnectionId connection, const Origin& origin) {
  logins_.OnConnected(connection, origin);
  fetches_.OnConnected(connection);
}

void Front::OnClosed(ConnectionId connection) {
  logins_.OnClosed(connection);
  fetches_.OnClosed(connection);
  early_fencing_.OnClosed(connection);
  gate_.OnClosed(connection);
}

Front::Allowance Front::AllowanceOf(ConnectionId connection) const {
  const Logins::Peer& peer = logins_.PeerOf(connection);
  BudgetOwner owner = BudgetOwnerOf(peer.caller.get(), peer.address);
  if (!state_.config.access.is_secured) {
    return {true, {owner.name, peer.acts_as_broker}, kMaxFrameBytes};
  }
  if (peer.caller == nullptr) {
    return {false, owner, kMaxLoginRequestBytes};
  }
  owner.has_reserve = MayActAsBroker(state_, *peer.caller);
  return {true, owner, MaxRequestBytes(state_, *peer.caller)};
}

void Front::OnTimer() {
  fetches_.Poll();
  gate_.Poll();
  missing_.Poll();
  early_fencing_.Poll();
  visibility_.Poll();
}

void Front::OnRequest(ConnectionId connection, std::string_view frame) {
  const auto respond = [](const Call& call, Outgoing response) {
    call.host.Send(call.connection, std::move(response));
  };
  const absl::Status status =
      Dispatch<AllRequests>(frame, {connection, logins_.PeerOf(connection).caller, respond});
  if (!status.ok()) {
    host_.Close(connection, MessageOf(status));
  }
}

template <typename List>
absl::Status Front::Dispatch(std::string_view frame, const Sender& sender) {
  Reader reader(frame, {});
  const RequestHeader header = ReadRequestHeader(reader);
  if (!reader.error().empty()) {
    return InvalidRequest(fmt::format("malformed request header: {}", reader.error()));
  }
  absl::Status status;
  const bool is_known = List::Visit(header.api_key, [&]<typename Request>(RequestType<Request>) {
    status = Start<Request>(header, reader, sender);
  });
  return is_known ? status : UnknownApi(header.api_key);
}

template <typename Request>
absl::Status Front::CheckLogin(const Sender& sender) {
  const bool is_secured = state_.config.access.is_secured;
  if constexpr (kIsOneOf<Request, SaslHandshakeRequest, SaslAuthenticateRequest>) {
    if (!is_secured) {
      return InvalidRequest(
          "the peer started a SASL handshake, but the Kafka listener has no authentication; map "
          "the controller listener to PLAINTEXT in listener.security.protocol.map");
    }
  } else if constexpr (!std::is_same_v<Request, ApiVersionsRequest>) {
    if (is_secured && sender.caller == nullptr) {
      return InvalidRequest(
          fmt::format("the peer sent {} without authenticating; give it a method that {} lists, "
                      "and the matching protocol in listener.security.protocol.map",
                      Request::kApi.name, state_.config.access.mechanisms_setting));
    }
    logins_.Settle(sender.connection);
  }
  return absl::OkStatus();
}

template <typename Request>
absl::Status Front::Start(const RequestHeader& header, Reader& reader, const Sender& sender) {
  KVORUM_RETURN_IF_ERROR(CheckLogin<Request>(sender));
  constexpr Api kApi = Request::kApi;
  Call call{state_,
            backend_,
            host_,
            sender.connection,
            kApi.name,
            header.api_version,
            header.client_id.value_or("")};
  call.caller = sender.caller;
  call.is_forwarded = sender.is_forwarded;
  call.address = logins_.PeerOf(sender.connection).address;
  if (!kApi.Supports(header.api_version)) {
    if constexpr (std::is_same_v<Request, ApiVersionsRequest>) {
      // Every client can read version 0, and then retries with a version in this range.
      sender.respond(call,
                     EncodeResponse<Request>(
                         header.correlation_id, 0,
                         {.error_code = GetErrorInfo(ErrorReason::UNSUPPORTED_VERSION).kafka_code,
                          .apis = {{kApi.key, kApi.min_version, kApi.max_version}}}));
      return absl::OkStatus();
    }
    return MakeError(
        ErrorReason::UNSUPPORTED_VERSION,
        fmt::format("unsupported version {} of {}; this controller supports {} to {}",
                    header.api_version, kApi.name, kApi.min_version, kApi.max_version));
  }
  Request request = ReadRequestBody<Request>(reader, header.api_version);
  if (!reader.error().empty()) {
    return InvalidRequest(fmt::format("malformed {} request: {}", kApi.name, reader.error()));
  }
  // Fetches and heartbeats have their own answers for a closed listener.
  constexpr bool kIsAlwaysServed =
      kIsOneOf<Request, ApiVersionsRequest, SaslHandshakeRequest, SaslAuthenticateRequest,
               FetchRequest, FetchSnapshotRequest, BrokerHeartbeatRequest, VoteRequest>;
  if (!kIsAlwaysServed && !state_.is_open()) {
    return InvalidRequest(state_.why_closed());  // without a reason, nothing is logged
  }
  if constexpr (requires { request.timeout_ms; }) {
    if (request.timeout_ms > 0) {
      call.deadline = host_.now().now + std::chrono::milliseconds(request.timeout_ms);
    }
  }
  const auto send = [respond = sender.respond,
                     id = header.correlation_id](const Exchange<Request>& done) {
    respond(done, EncodeResponse<Request>(id, done.version, done.response));
  };
  const auto exchange = std::make_shared<Exchange<Request>>(
      Exchange<Request>{std::move(call), std::move(request), {}, send});
  exchange->quota_client = QuotaClientOf<Request>(*exchange, sender.client);
  if (Admit(*exchange)) {
    PassGate(exchange);
  }
  return absl::OkStatus();
}

template <typename Request>
bool Front::Admit(Exchange<Request>& call) {
  Error refusal = AuthorizeRequest(call, call.request);
  if (refusal.ok()) {
    if constexpr (kIsOneOf<Request, FetchRequest, FetchSnapshotRequest, BrokerHeartbeatRequest,
                           AlterPartitionRequest>) {
      logins_.PeerOf(call.connection).acts_as_broker = true;
    }
    return true;
  }
  if constexpr (kIsOneOf<Request, FetchRequest, FetchSnapshotRequest>) {
    // CLUSTER_AUTHORIZATION_FAILED ends a broker's process, so one wrong ACL would stop them all.
    refusal.code = kUnknownServerError;
    login_host_->CloseAfterResponse(
        call.connection,
        call.needs_other_controller
            ? ""
            : fmt::format("{} may not fetch the log under this broker id; add it to "
                          "{}, or allow it CLUSTER_ACTION on the cluster",
                          call.caller->principal, state_.config.access.super_users_setting));
  }
  FillRefusal(call.request, refusal, call.response);
  call.Finish();
  return false;
}

template <typename Request>
void Front::PassGate(const ExchangePtr<Request>& call) {
  if constexpr (kIsOneOf<Request, AllocateProducerIdsRequest, AlterPartitionRequest,
                         AssignReplicasToDirsRequest, EnvelopeRequest, CreateTopicsRequest>) {
    std::optional<BrokerId> broker = BrokerGate::BrokerOf(call->client_id);
    if constexpr (requires { call->request.broker_id; }) {
      broker = BrokerId(call->request.broker_id);
    }
    // Only brokers send an Envelope. The request inside it has a client's id.
    if (broker.has_value() && !call->is_forwarded &&
        (std::is_same_v<Request, EnvelopeRequest> || gate_.MayBeBroker(*broker))) {
      return gate_.Await(call->connection, *broker, [this, call](bool is_accepted) {
        is_accepted ? Route(call) : RefuseAtGate(*call);
      });
    }
  }
  Route(call);
}

template <typename Request>
void Front::Route(const ExchangePtr<Request>& call) {
  [[maybe_unused]] const Request& request = call->request;
  if constexpr (std::is_same_v<Request, FetchRequest>) {
    Fetch(call);
  } else if constexpr (std::is_same_v<Request, FetchSnapshotRequest>) {
    if (request.cluster_id == state_.config.cluster_id &&
        AuthorizeBroker(*call, BrokerId(request.replica_id)).ok()) {
      early_fencing_.OnFetch(call->connection, BrokerId(request.replica_id));
    }
    fetches_.FetchSnapshot(call->connection, request, [call](FetchSnapshotResponse response) {
      call->response = std::move(response);
      call->Finish();
    });
  } else if constexpr (kIsOneOf<Request, SaslHandshakeRequest, SaslAuthenticateRequest>) {
    logins_.Handle(call);
  } else if constexpr (std::is_same_v<Request, EnvelopeRequest>) {
    Forward(call);
  } else if constexpr (std::is_same_v<Request, DescribeQuorumRequest>) {
    Handle(call, fetches_);
  } else if constexpr (kIsOneOf<Request, CreateTopicsRequest, CreatePartitionsRequest>) {
    Handle(call, visibility_);
  } else if constexpr (std::is_same_v<Request, BrokerHeartbeatRequest>) {
    Heartbeat(call);
  } else {
    if constexpr (std::is_same_v<Request, BrokerRegistrationRequest>) {
      missing_.End(BrokerId(request.broker_id));
      if (request.cluster_id == state_.config.cluster_id) {
        early_fencing_.OnRegistration(BrokerId(request.broker_id), request.incarnation_id);
      }
    }
    Handle(call);
  }
}

void Front::Fetch(const ExchangePtr<FetchRequest>& call) {
  const FetchRequest& request = call->request;
  const BrokerId broker(request.replica.has_value() ? request.replica->id : -1);
  if (request.replica.has_value() && request.cluster_id == state_.config.cluster_id) {
    missing_.NoteRunning(broker);
    early_fencing_.OnFetch(call->connection, broker);
  }
  fetches_.Fetch(call->connection, request, call->Context(), [call](FetchResponse response) {
    call->response = std::move(response);
    call->Finish();
  });
  visibility_.OnFetch(call->connection, broker);
}

void Front::Heartbeat(const ExchangePtr<BrokerHeartbeatRequest>& call) {
  const BrokerId broker(call->request.broker_id);
  if (state_.is_open()) {
    missing_.End(broker);
    early_fencing_.OnHeartbeat(call->connection, broker, BrokerEpoch(call->request.broker_epoch));
    if (AuthorizeBroker(*call, broker).ok()) {
      fetches_.OnHeartbeat(broker,
                           call->request.want_fence ? Offset(0) : AppliedEndOf(call->request));
    }
    // A heartbeat that changes the broker's state changes all its partitions too.
    const Broker* known = state_.image.brokers->Find(broker);
    call->is_cheap = known != nullptr && known->is_fenced == call->request.want_fence &&
                     !call->request.want_shutdown;
    return Handle(call);
  }
  missing_.NoteRunning(broker);
  if (call->request.want_shutdown && state_.image.kafka.IsHeld(state_.config.generation)) {
    // The broker would otherwise wait five minutes for a controlled shutdown that cannot happen.
    call->response.should_shutdown = true;
    return call->Finish();
  }
  host_.Close(call->connection, state_.has_data() ? state_.why_closed() : "");
}

void Front::Forward(const ExchangePtr<EnvelopeRequest>& call) {
  const auto refuse = [call](int16_t code) {
    call->response.error_code = code;
    call->Finish();
  };
  const int16_t not_controller = GetErrorInfo(ErrorReason::NOT_CONTROLLER).kafka_code;
  if (!state_.is_leader() || state_.freshness.is_stale(host_.now().now)) {
    return refuse(not_controller);
  }
  // The fault is a client's, so the broker's connection stays open.
  const auto reject = [this, call, refuse](int16_t code, const absl::Status& fault) {
    host_.Warn(call->connection, "refused a forwarded request: " + MessageOf(fault));
    refuse(code);
  };
  // Anyone can name any principal on an insecure listener, so the history does not record it.
  const absl::StatusOr<CallerPtr> named = ForwardedCaller(state_.config.access, call->request);
  const absl::StatusOr<CallerPtr> client = call->caller == nullptr ? CallerPtr() : named;
  if (!client.ok()) {
    return reject(kPrincipalDeserializationFailure, client.status());
  }
  const auto respond = [call, refuse, not_controller](const Call& inner, Outgoing response) {
    if (inner.needs_other_controller) {
      return refuse(not_controller);
    }
    call->response.response = Bytes{std::move(response.own)};
    call->Finish();
  };
  const std::string& frame = call->request.request.data;
  const absl::Status status =
      *client != nullptr && frame.size() > MaxRequestBytes(state_, **client)
          ? InvalidRequest(fmt::format("{} sent {} bytes, and its limit is {}",
                                       (*client)->principal, frame.size(), kMaxUserRequestBytes))
          : Dispatch<ForwardedRequests>(frame, {call->connection, *client, respond,
                                                /*is_forwarded=*/true, named.value_or(nullptr)});
  if (!status.ok()) {
    reject(GetErrorInfo(GetErrorReason(status)).kafka_code, status);
  }
}

}  // namespace kvorum::kafka
