#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "server/base/errors.h"
#include "server/kafka/front/cluster_state.h"
#include "server/kafka/front/ports.h"
#include "server/kafka/wire/api.h"

namespace kvorum::kafka {

// An error as Kafka's responses carry it.
struct Error {
  int16_t code = 0;
  std::optional<std::string> message;

  Error() = default;
  Error(int16_t kafka_code, std::string text) : code(kafka_code), message(std::move(text)) {}
  Error(ErrorReason reason, std::string text)
      : Error(GetErrorInfo(reason).kafka_code, std::move(text)) {}

  bool ok() const { return code == 0; }
  bool Is(ErrorReason reason) const { return code == GetErrorInfo(reason).kafka_code; }

  // Sets the error fields of a response, or of an item in it.
  template <typename Target>
  void CopyTo(Target& target) const {
    target.error_code = code;
    if constexpr (requires { target.error_message; }) {
      target.error_message = message;
    }
  }
};

// One request, from its decoding to its response. The callbacks that work on it share it.
struct Call {
  const ClusterState& state;
  Backend& backend;
  Host& host;
  ConnectionId connection = 0;
  std::string_view api;
  int16_t version = 0;
  std::string client_id;
  TimePoint deadline = kNever;
  bool is_forwarded = false;  // it arrived in an Envelope
  // Set if the request must be sent to another controller. An Envelope then reports NOT_CONTROLLER
  // itself, which makes the broker retry.
  bool needs_other_controller = false;
  // The connection's principal, or the one that an Envelope names. Null on an insecure listener.
  CallerPtr caller = nullptr;
  std::string address = std::string();  // of the connection
  int refusals = 0;                     // by the authorizer
  Offset committed_end{};               // covers the commands that an ItemBatch has executed for it
  std::shared_ptr<QuotaClient> quota_client = nullptr;
  bool is_cheap = false;  // executing it on the Kafka loop delays no heartbeat

  RequestContext Context() const {
    return {.deadline = deadline,
            .caller = caller,
            .address = address,
            .quota_client = quota_client,
            .may_run_in_place = is_cheap};
  }

  // Convert our errors. Both note if the error means that another controller must be asked.
  Error ErrorOf(const absl::Status& status);
  Error ErrorOf(const v1::ItemStatus& status);

  // Returns the text that `kvorumctl history` shows as the reason of a change.
  std::string Reason() const;
};
using CallPtr = std::shared_ptr<Call>;

// A call with its request, and the response that its handler fills and then sends.
template <typename Request>
struct Exchange : Call {
  Request request;
  typename Request::Response response;
  std::function<void(const Exchange&)> send;

  void Finish() {
    if constexpr (requires { response.throttle_time_ms; }) {
      response.throttle_time_ms = quota_client == nullptr ? 0 : quota_client->throttle_time_ms;
    }
    send(*this);
  }
};
template <typename Request>
using ExchangePtr = std::shared_ptr<Exchange<Request>>;

// The reply to a command of this type.
template <typename Command>
using ReplyTo =
    decltype(Execute(std::declval<const CommandContext&>(), std::declval<const Command&>())
                 ->response);

// Executes a command on the node and calls `done(absl::StatusOr<ReplyTo<Command>>)`.
template <typename Command, typename Callback>
void Submit(Call& call, Command command, Callback done) {
  call.backend.Execute(call.api, std::move(command), call.Context(),
                       [done = std::move(done)](absl::StatusOr<controller::CommandReply> reply) {
                         using Result = absl::StatusOr<ReplyTo<Command>>;
                         done(reply.ok() ? Result(std::get<ReplyTo<Command>>(*std::move(reply)))
                                         : Result(reply.status()));
                       });
}

// Returns an empty command for an admin request.
template <typename Command>
Command AdminCommand(const Call& call, bool validate_only = false) {
  Command command;
  command.mutable_options()->set_reason(call.Reason());
  command.mutable_options()->set_validate_only(validate_only);
  return command;
}

}  // namespace kvorum::kafka
