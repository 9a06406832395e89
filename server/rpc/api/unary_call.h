#pragma once

#include <grpcpp/support/server_callback.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "server/base/budget.h"
#include "server/controller/commands.h"
#include "server/rpc/api/backup_download.h"
#include "server/rpc/api/call_context.h"
#include "server/rpc/api/call_expiry.h"
#include "server/rpc/api/forwarded_call.h"
#include "server/rpc/api/forwarder.h"
#include "server/rpc/api/relay.h"
#include "server/rpc/api/stall_watch.h"
#include "server/rpc/api/unary_reactor.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/security.h"
#include "server/rpc/transport/status_codec.h"
#include "server/runtime/clock.h"
#include "server/runtime/dispatcher.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::rpc {

// Implements the unary methods of the client services. It dispatches each request to the node loop,
// which sends the reply. The references must outlive this object. Thread-safe.
class UnaryCalls {
 public:
  UnaryCalls(NodeRunner& runner, RequestObserver& observer, std::shared_ptr<Security> security,
             StallWatch& stalls, Forwarder* forwarder)
      : runner_(runner),
        observer_(observer),
        security_(std::move(security)),
        forwarder_(forwarder),
        open_backups_(runner, stalls),
        ages_(security_->client_max_age(),
              [this](uint64_t hold) { EndHold(hold, controller::HoldEnd::kExpired); }) {}

  enum class Route : uint8_t {
    kLocal,
    kForwardable,  // a follower passes the call on to the leader
    kOnRequest,    // it does so only if the caller asks
    kForwarded,    // a follower has done so
  };

  template <typename Kind>
  struct Method {
    Kind kind;
    std::string_view name;
    // Sets the kind's request to an empty request of this method.
    void (*choose)(typename Kind::Request&);
    Route route;
  };

  template <typename Kind>
  grpc::ServerUnaryReactor* Call(const Method<Kind>& method, grpc::CallbackServerContext* context,
                                 const grpc::ByteBuffer* bytes, grpc::ByteBuffer* response) {
    const Kind& kind = method.kind;
    UnaryReactor* reactor = UnaryReactor::Create(*context, runner_);
    Replier reply{
        {observer_, method.name, kind.request_class, ReadSteadyTime()}, reactor, response};
    typename Kind::Request request;
    method.choose(request);
    const bool is_forwardable = method.route == Route::kForwardable ||
                                (method.route == Route::kOnRequest && AsksForForwarding(*context));
    if (is_forwardable && forwarder_ != nullptr && bytes != nullptr &&
        forwarder_->MayForward(*context)) {
      reply.forwarder = forwarder_;
      reply.retained = std::make_shared<Forwarder::Call>(
          Forwarder::Call{method.name, context, *bytes, response, reply.meter.begin});
    }
    const absl::Status parsed = ParseRequest(bytes, MessageIn(request));
    absl::StatusOr<RequestContext> known = method.route == Route::kForwarded
                                               ? AcceptForwarded(*context, request)
                                               : ContextOf(*security_, *context);
    if (!known.ok() || !parsed.ok()) {
      reply(known.ok() ? parsed : known.status());
      return reactor;
    }
    known->is_behind_proxy = reply.retained != nullptr && AsksForForwarding(*context);
    absl::StatusOr<Admission> admission = Admit(runner_, kind, request, *known);
    if (!admission.ok()) {
      reply(admission.status());
      return reactor;
    }
    if (admission->pool == RequestPool::kWaits) {
      reply.meter.request_class = RequestClass::kPatient;
    }
    // Other requests end soon without help, so they do not pay for a cancellation.
    if (admission->pool == RequestPool::kWaits || admission->changes_nothing) {
      known->cancellation = std::make_shared<Cancellation>();
    }
    reactor->Hold(std::move(admission->lease), known->cancellation);
    reply.lease = &reactor->lease();
    reply.may_refuse = admission->changes_nothing;
    reply.runner = &runner_;
    if (reply.retained != nullptr && AsksForLeader(*context)) {
      reply(MakeError(ErrorReason::NOT_CONTROLLER, "this controller cannot reach a leader"));
      return reactor;
    }
    if constexpr (std::is_same_v<typename Kind::Request, controller::Command>) {
      if (reply.retained != nullptr && MayRelay(request, *admission, *reply.retained)) {
        reply.PrepareForwarding();
        forwarder_->relay().Send(
            {reply.retained, [this, kind, lane = admission->lane, request = std::move(request),
                              known = *std::move(known), reply] {
               Enqueue(runner_, kind, lane, reply.meter, request, known, reply);
             }});
        return reactor;
      }
    }
    auto replier = WithSecurity<typename Kind::Reply>(reply, known->caller);
    Enqueue(runner_, kind, admission->lane, reply.meter, std::move(request), *std::move(known),
            std::move(replier));
    return reactor;
  }

  grpc::ServerUnaryReactor* HoldSession(std::string_view method,
                                        grpc::CallbackServerContext* context,
                                        const grpc::ByteBuffer* request,
                                        grpc::ByteBuffer* response) {
    absl::StatusOr<v1::HoldSessionRequest> parsed = ParseRequest<v1::HoldSessionRequest>(request);
    absl::StatusOr<RequestContext> known = ContextOf(*security_, *context);
    if (!known.ok() || !parsed.ok()) {
      grpc::ServerUnaryReactor* refusal = context->DefaultReactor();
      Replier{
          {observer_, method}, refusal, response}(known.ok() ? parsed.status() : known.status());
      return refusal;
    }
    known->peer = context->peer();
    const controller::HoldId hold = next_hold_.fetch_add(1, std::memory_order_relaxed);
    auto* reactor = new HoldReactor(*this, hold, context->deadline());
    ages_.Begin(hold);
    runner_.Call(Lane::kUrgent, HoldReplier{{{observer_, method}, reactor, response}, *reactor},
                 [hold, message = *std::move(parsed), known = *std::move(known)](
                     Node& node, Now now, auto done) {
                   node.requests().HandleHoldSession(now, message, hold, known, std::move(done));
                 });
    return reactor;
  }

  // Starts a server stream. Unlike the other methods, it replies with many messages.
  grpc::ServerWriteReactor<grpc::ByteBuffer>* DownloadBackup(grpc::CallbackServerContext* context,
                                                             const grpc::ByteBuffer* request) {
    auto* reactor = new BackupDownload(*context, observer_, open_backups_);
    absl::StatusOr<v1::DownloadBackupRequest> parsed =
        ParseRequest<v1::DownloadBackupRequest>(request);
    absl::StatusOr<RequestContext> known = ContextOf(*security_, *context);
    if (!known.ok() || !parsed.ok()) {
      reactor->Begin(known.ok() ? parsed.status() : known.status());
      return reactor;
    }
    known->cancellation = std::make_shared<Cancellation>();
    reactor->SetRequest(*known);
    Dispatch(runner_, KindOf<v1::DownloadBackupRequest>(), {observer_}, *std::move(parsed),
             *std::move(known),
             [reactor](const absl::StatusOr<BackupSource>& source) { reactor->Begin(source); });
    return reactor;
  }

 private:
  // Smaller responses are covered by the limit on the number of requests.
  static constexpr size_t kMinChargedResponseBytes = 4096;

  // A write that waits for brokers would delay the others of its batch.
  static bool MayRelay(const controller::Command& command, const Admission& admission,
                       const Forwarder::Call& call) {
    return admission.pool == RequestPool::kWrites && !admission.changes_nothing &&
           call.request.Length() <= Relay::kMaxRequestBytes &&
           std::visit([]<typename Request>(const Request&) { return IsRelayable<Request>; },
                      command);
  }

  template <typename Request>
  absl::StatusOr<RequestContext> AcceptForwarded(grpc::CallbackServerContext& context,
                                                 Request& request) {
    if constexpr (std::is_same_v<Request, controller::Command>) {
      AddForwardingDelay(ForwardingDelayMsOf(context), request);
    }
    return OriginOf(*security_, context);
  }

  void EndHold(controller::HoldId hold, controller::HoldEnd how) {
    runner_.Tell(
        [hold, how](Node& node, Now now) { node.requests().HandleHoldEnded(now, hold, how); });
  }

  // A long-lived call whose cancellation is reported to the node. It owns itself until OnDone,
  // which follows the reply.
  class HoldReactor final : public grpc::ServerUnaryReactor {
   public:
    using Deadline = std::chrono::system_clock::time_point;

    HoldReactor(UnaryCalls& calls, controller::HoldId hold, Deadline deadline)
        : calls_(calls), hold_(hold), deadline_(deadline) {}
    bool is_cancelled() const { return is_cancelled_; }
    void OnCancel() override {
      is_cancelled_ = true;
      // The local deadline counts from the call's arrival, so the caller's expires slightly
      // earlier.
      const bool is_over = std::chrono::system_clock::now() + kDeadlineLag >= deadline_;
      calls_.EndHold(hold_,
                     is_over ? controller::HoldEnd::kExpired : controller::HoldEnd::kCallerGone);
    }
    void OnDone() override { delete this; }

   private:
    static constexpr auto kDeadlineLag = std::chrono::seconds(1);

    UnaryCalls& calls_;
    const controller::HoldId hold_;
    const Deadline deadline_;
    std::atomic<bool> is_cancelled_ = false;
  };

  // Returns `any` if it is a message, or else the message in the variant.
  template <typename Any>
  static auto& MessageIn(Any& any) {
    using Message = std::conditional_t<std::is_const_v<Any>, const google::protobuf::Message,
                                       google::protobuf::Message>;
    if constexpr (std::is_base_of_v<Message, Any>) {
      return static_cast<Message&>(any);
    } else {
      return std::visit([](Message& inner) -> Message& { return inner; }, any);
    }
  }

  // Sends the reply or the error to the caller.
  struct Replier {
    RequestMeter meter;
    grpc::ServerUnaryReactor* reactor;
    grpc::ByteBuffer* response;
    Budget::Lease* lease = nullptr;
    bool may_refuse = false;  // the request changed nothing
    Forwarder* forwarder = nullptr;
    std::shared_ptr<Forwarder::Call> retained = nullptr;  // null if the call cannot be forwarded
    NodeRunner* runner = nullptr;  // if set, a response leaves at the end of the node's turn

    // Only the node loop passes a response.
    template <typename Reply>
    void operator()(const absl::StatusOr<Reply>& reply) const {
      if (!reply.ok()) {
        return (*this)(reply.status());
      }
      WriteResponse(MessageIn(*reply), response);
      const absl::Status status = ChargeResponse();
      if (!status.ok() || runner == nullptr) {
        return (*this)(status);
      }
      // Finishing a call writes to its socket, which must not delay the messages to the peers.
      meter.Count(status);
      runner->AtTurnEnd([finished = reactor] { finished->Finish(grpc::Status::OK); });
    }
    // gRPC keeps the response until the client reads it, so it counts against the budget.
    absl::Status ChargeResponse() const {
      const Amount amount{.count = 1, .bytes = response->Length()};
      if (lease == nullptr || amount.bytes < kMinChargedResponseBytes) {
        return absl::OkStatus();
      }
      if (!may_refuse) {
        lease->Resize(amount);
        return absl::OkStatus();
      }
      absl::Status status = lease->TryResize(amount);
      if (!status.ok()) {
        response->Clear();
      }
      return status;
    }
    void operator()(const absl::Status& status) const {
      if (retained != nullptr && GetErrorReason(status) == ErrorReason::NOT_CONTROLLER) {
        return Forward(status);
      }
      meter.Count(status);
      reactor->Finish(ToGrpcStatus(status));
    }
    void Forward(const absl::Status& refusal) const {
      retained->refusal = ToGrpcStatus(refusal);
      PrepareForwarding();
      forwarder->Forward(retained);
    }
    void PrepareForwarding() const {
      retained->done = [reply = Replier{meter, reactor, response, lease, may_refuse}](
                           const grpc::Status& status) {
        if (status.ok()) {
          return reply(reply.ChargeResponse());
        }
        reply.meter.Count(absl::Status(static_cast<absl::StatusCode>(status.error_code()), ""));
        reply.reactor->Finish(status);
      };
    }
  };

  // Adds the security status, which the node does not know, to a DescribeQuorum response.
  struct SecurityTeller {
    Replier reply;
    const Security& security;
    CallerPtr caller;

    void operator()(absl::StatusOr<v1::DescribeQuorumResponse> answer) const {
      if (answer.ok()) {
        *answer->mutable_security() = security.Describe(caller);
      }
      reply(answer);
    }
  };
  template <typename Response>
  auto WithSecurity(const Replier& reply, const CallerPtr& caller) const {
    if constexpr (std::is_same_v<Response, v1::DescribeQuorumResponse>) {
      return SecurityTeller{reply, *security_, caller};
    } else {
      return reply;
    }
  }

  // Replies with OK if the server ended the call because of its age, so that the caller starts a
  // new one.
  struct HoldReplier {
    Replier reply;
    const HoldReactor& reactor;

    void operator()(const absl::StatusOr<v1::HoldSessionResponse>& answer) const {
      const bool is_old = absl::IsCancelled(answer.status()) && !reactor.is_cancelled();
      reply(is_old ? v1::HoldSessionResponse() : answer);
    }
  };

  NodeRunner& runner_;
  RequestObserver& observer_;
  const std::shared_ptr<Security> security_;
  Forwarder* const forwarder_;  // null if forwarding is off
  std::atomic<controller::HoldId> next_hold_{1};
  OpenBackups open_backups_;
  CallExpiry ages_;  // last, because its thread uses the other members
};

}  // namespace kvorum::rpc
