#include "server/rpc/api/relayed_calls.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <string_view>
#include <utility>
#include <variant>

#include "kvorum/v1/schema_lists.h"
#include "server/base/errors.h"
#include "server/rpc/api/forwarded_call.h"
#include "server/rpc/peer/raft_methods.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {
namespace {

// Collects the results of a batch. Each call sets its own, on any thread.
class RelayedBatch {
 public:
  RelayedBatch(int count, RaftService::Reply reply) : missing_(count), reply_(std::move(reply)) {
    for (int i = 0; i < count; ++i) {
      response_.add_results();
    }
  }

  void Finish(int index, const absl::StatusOr<controller::CommandReply>& reply) {
    v1::RelayCallsResponse::Result& result = *response_.mutable_results(index);
    if (reply.ok()) {
      result.set_response(VisitMessage(*reply, [](const google::protobuf::Message& message) {
        return message.SerializeAsString();
      }));
    } else {
      const grpc::Status status = ToGrpcStatus(reply.status());
      result.set_code(status.error_code());
      result.set_message(status.error_message());
      result.set_details(status.error_details());
    }
    if (missing_.fetch_sub(1, std::memory_order_acq_rel) == 1) {
      reply_(response_.SerializeAsString());
    }
  }

 private:
  v1::RelayCallsResponse response_;
  std::atomic<int> missing_;
  const RaftService::Reply reply_;
};

// If `call` has the method `name`, this parses its request into `command` and sets `method`.
template <typename Request>
void ParseIfNamed(std::string_view name, const v1::RelayCallsRequest::Call& call,
                  std::string_view& method, controller::Command& command, absl::Status& status) {
  if constexpr (IsRelayable<Request>) {
    if (name == call.method()) {
      method = name;
      status = ParseRequest(call.request(), command.emplace<Request>());
    }
  }
}

// `method` gets a name that outlives the metrics.
absl::Status ParseRelayedCall(const v1::RelayCallsRequest::Call& call, std::string_view& method,
                              controller::Command& command) {
  absl::Status status;
#define KVORUM_PARSE(service, name, request) \
  ParseIfNamed<v1::request##Request>(#service "/" #name, call, method, command, status);
  KVORUM_CLIENT_METHODS(KVORUM_PARSE)
#undef KVORUM_PARSE
  return method.empty() ? InvalidRequest("this method cannot be relayed") : status;
}

void ExecuteRelayedCalls(NodeRunner& runner, RequestObserver& observer,
                         const v1::RelayCallsRequest& request, const CallerPtr& caller,
                         RaftService::Reply reply) {
  constexpr auto kKind = KindOf<v1::PutEntryRequest>();
  constexpr int64_t kLongestTimeoutUs = int64_t{24} * 3'600'000'000;
  const auto batch = std::make_shared<RelayedBatch>(request.calls_size(), std::move(reply));
  const TimePoint arrival = ReadSteadyTime();
  const TimePoint now = ReadClock().now;
  const EventLoop::Turn turn = runner.ShareTurn();
  for (int index = 0; index < request.calls_size(); ++index) {
    const v1::RelayCallsRequest::Call& call = request.calls(index);
    RequestMeter meter{observer, {}, kKind.request_class, arrival};
    controller::Command command;
    if (const absl::Status status = ParseRelayedCall(call, meter.method, command); !status.ok()) {
      batch->Finish(index, status);
      continue;
    }
    AddForwardingDelay(call.delay_ms(), command);
    const std::chrono::microseconds timeout(
        std::clamp<int64_t>(call.timeout_us(), 0, kLongestTimeoutUs));
    Dispatch(runner, kKind, meter, std::move(command),
             {.deadline = call.has_timeout_us() ? now + timeout : kNever,
              .caller = caller,
              .address = request.address(),
              .traceparent = call.traceparent()},
             [meter, batch, index](const absl::StatusOr<controller::CommandReply>& result) {
               meter.Count(result.status());
               batch->Finish(index, result);
             });
  }
}

}  // namespace

RaftService::Method MakeRelayMethod(NodeRunner& runner, RequestObserver& observer,
                                    std::shared_ptr<Security> security) {
  return {kRelayCalls.path,
          [&runner, &observer, security = std::move(security)](
              const Evidence& sender, std::string_view bytes, RaftService::Reply reply) {
            v1::RelayCallsRequest request;
            absl::Status status = security->CheckCaller(sender, std::nullopt);
            status = status.ok() ? ParseRequest(bytes, request) : status;
            if (!status.ok()) {
              return reply(status);
            }
            const absl::StatusOr<CallerPtr> caller =
                security->FindForwardedCaller(sender,
                                              {.address = request.address(),
                                               .connection = request.address(),
                                               .certificate = request.certificate(),
                                               .login = request.login(),
                                               .is_encrypted = true},
                                              request.issuers());
            RequestMeter{observer, "RaftService/RelayCalls"}.Count(caller.status());
            if (!caller.ok() || request.calls().empty()) {
              v1::RelayCallsResponse refusal;
              refusal.set_is_refused(true);
              return reply(refusal.SerializeAsString());
            }
            ExecuteRelayedCalls(runner, observer, request, *caller, std::move(reply));
          }};
}

}  // namespace kvorum::rpc
