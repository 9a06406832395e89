#pragma once

#include <grpcpp/server_context.h>

#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "server/base/status_macros.h"
#include "server/rpc/transport/callers.h"
#include "server/rpc/transport/security.h"
#include "server/rpc/transport/traceparent.h"
#include "server/runtime/clock.h"
#include "server/runtime/node_runner.h"

namespace kvorum::rpc {

// Returns the deadline and the caller of a call.
inline absl::StatusOr<RequestContext> ContextOf(Security& security,
                                                const grpc::CallbackServerContext& call) {
  KVORUM_ASSIGN_OR_RETURN(CallerPtr caller, security.FindCaller(call));
  RequestContext context{.deadline = DeadlineFromSystemTime(call.deadline()),
                         .caller = std::move(caller),
                         .traceparent = std::string(TraceparentOf(call))};
  if (context.caller == nullptr) {
    context.address = AddressOf(call.peer());
  }
  return context;
}

// Cancels the waits of a call on the node loop. Does nothing if `cancellation` is null.
inline void PostCancel(NodeRunner& runner, const std::shared_ptr<Cancellation>& cancellation) {
  if (cancellation != nullptr) {
    runner.Tell([cancellation](Node& /*node*/, Now /*now*/) { cancellation->Cancel(); });
  }
}

}  // namespace kvorum::rpc
