#include "server/kafka/front/front.h"

#include <fmt/format.h>

#include <type_traits>
#include <utility>

#include "server/base/overloaded.h"
#include "server/kafka/front/handlers.h"
#include "server/kafka/wire/requests.h"

namespace kvorum::kafka {
namespace {

constexpr int16_t kMetadataKey = 3;
constexpr int16_t kSaslHandshakeKey = 17;

absl::Status UnknownApi(int16_t key) {
  if (key == kSaslHandshakeKey) {
    return InvalidRequest(
        "the peer started a SASL handshake, but the Kafka listener has no authentication; map the "
        "controller listener to PLAINTEXT in listener.security.protocol.map");
  }
  if (key == kMetadataKey) {
    return InvalidRequest(
        "the peer takes this controller for a broker; give it a broker's address, or use "
        "bootstrap.controllers");
  }
  return InvalidRequest(fmt::format("unknown or unsupported API key {}", key));
}

}  // namespace

Front::Front(FrontConfig config, Backend& backend, Host& host)
    : backend_(backend),
      host_(host),
      state_{.config = std::move(config)},
      fetches_(state_, backend, host),
      grace_(state_, backend, host) {}

void Front::OnFacts(std::vector<Fact> facts) {
  for (Fact& fact : facts) {
    std::visit(
        Overloaded{[this](const publish::CommittedUpdate& update) { fetches_.OnCommit(update); },
                   [this](ImageSummary& image) { state_.image = std::move(image); },
                   [this](publish::LeaderView& leader) { state_.leader = std::move(leader); }},
        fact);
  }
  OnTimer();
}

void Front::OnTimer() {
  fetches_.Poll();
  grace_.Poll();
}

void Front::OnRequest(ConnectionId connection, std::string_view frame) {
  const absl::Status status =
      Dispatch<AllRequests>(connection, frame, [](const Call& call, std::string response) {
        call.host.Send(call.connection, std::move(response));
      });
  if (!status.ok()) {
    host_.Close(connection, MessageOf(status));
  }
}

template <typename List>
absl::Status Front::Dispatch(ConnectionId connection, std::string_view frame,
                             const Respond& respond) {
  Reader reader(frame, {});
  const RequestHeader header = ReadRequestHeader(reader);
  if (!reader.error().empty()) {
    return InvalidRequest(fmt::format("malformed request header: {}", reader.error()));
  }
  absl::Status status;
  const bool is_known = List::Visit(header.api_key, [&]<typename Request>(RequestType<Request>) {
    status = Start<Request>(connection, header, reader, respond);
  });
  return is_known ? status : UnknownApi(header.api_key);
}

template <typename Request>
absl::Status Front::Start(ConnectionId connection, const RequestHeader& header, Reader& reader,
                          const Respond& respond) {
  constexpr Api kApi = Request::kApi;
  Call call{state_,
            backend_,
            host_,
            connection,
            kApi.name,
            header.api_version,
            header.client_id.value_or("")};
  if (!kApi.Supports(header.api_version)) {
    if constexpr (std::is_same_v<Request, ApiVersionsRequest>) {
      // Every client can read version 0, and then retries with a version in this range.
      respond(call, EncodeResponse<Request>(
                        header.correlation_id, 0,
                        {.error_code = GetErrorInfo(ErrorReason::UNSUPPORTED_VERSION).kafka_code,
                         .apis = {{kApi.key, kApi.min_version, kApi.max_version}}}));
      return absl::OkStatus();
    }
    return InvalidRequest(
        fmt::format("unsupported version {} of {}; this controller supports {} to {}",
                    header.api_version, kApi.name, kApi.min_version, kApi.max_version));
  }
  Request request = ReadRequestBody<Request>(reader, header.api_version);
  if (!reader.error().empty()) {
    return InvalidRequest(fmt::format("malformed {} request: {}", kApi.name, reader.error()));
  }
  // The fetch requests have answers for a closed listener that a broker survives.
  constexpr bool kIsAlwaysServed = std::is_same_v<Request, ApiVersionsRequest> ||
                                   std::is_same_v<Request, FetchRequest> ||
                                   std::is_same_v<Request, FetchSnapshotRequest>;
  if (!kIsAlwaysServed && !state_.is_open()) {
    return InvalidRequest(state_.why_closed());  // without a reason, nothing is logged
  }
  if constexpr (requires { request.timeout_ms; }) {
    if (request.timeout_ms > 0) {
      call.deadline = host_.now().now + std::chrono::milliseconds(request.timeout_ms);
    }
  }
  const auto send = [respond, id = header.correlation_id](const Exchange<Request>& done) {
    respond(done, EncodeResponse<Request>(id, done.version, done.response));
  };
  Route(std::make_shared<Exchange<Request>>(
      Exchange<Request>{std::move(call), std::move(request), {}, send}));
  return absl::OkStatus();
}

template <typename Request>
void Front::Route(const ExchangePtr<Request>& call) {
  const Request& request = call->request;
  if constexpr (std::is_same_v<Request, FetchRequest>) {
    if (request.replica.has_value() && request.cluster_id == state_.config.cluster_id) {
      grace_.NoteAlive(BrokerId(request.replica->id));
    }
    fetches_.Fetch(call->connection, request, [call](FetchResponse response) {
      call->response = std::move(response);
      call->Finish();
    });
  } else if constexpr (std::is_same_v<Request, FetchSnapshotRequest>) {
    call->response = fetches_.FetchSnapshot(call->connection, request);
    call->Finish();
  } else if constexpr (std::is_same_v<Request, EnvelopeRequest>) {
    Forward(call);
  } else if constexpr (std::is_same_v<Request, DescribeQuorumRequest>) {
    Handle(call, fetches_);
  } else {
    if constexpr (std::is_same_v<Request, BrokerHeartbeatRequest> ||
                  std::is_same_v<Request, BrokerRegistrationRequest>) {
      grace_.End(BrokerId(request.broker_id));
    }
    Handle(call);
  }
}

void Front::Forward(const ExchangePtr<EnvelopeRequest>& call) {
  const auto refuse = [call](ErrorReason reason) {
    call->response.error_code = GetErrorInfo(reason).kafka_code;
    call->Finish();
  };
  if (!state_.is_leader()) {
    return refuse(ErrorReason::NOT_CONTROLLER);
  }
  const absl::Status status =
      Dispatch<ForwardedRequests>(call->connection, call->request.request.data,
                                  [call, refuse](const Call& inner, std::string response) {
                                    if (inner.needs_other_controller) {
                                      return refuse(ErrorReason::NOT_CONTROLLER);
                                    }
                                    call->response.response = Bytes{std::move(response)};
                                    call->Finish();
                                  });
  // The fault is a client's, so the broker's connection stays open.
  if (!status.ok()) {
    host_.Warn(call->connection, "refused a forwarded request: " + MessageOf(status));
    refuse(ErrorReason::INVALID_REQUEST);
  }
}

}  // namespace kvorum::kafka
