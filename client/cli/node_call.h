#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "client/cli/cli.h"
#include "client/retry.h"
#include "kvorum/v1/cluster.grpc.pb.h"

namespace kvorum::client::cli {

enum class NodeWork {
  kQuery,   // limited to one attempt's timeout, so that a hung controller does not stall a command
  kFormat,  // gets the whole timeout, because creating the databases takes many fsyncs
};

// Calls a node-local method on the controller at `endpoint`, within `timeout` and without failover.
// Errors name the endpoint.
template <typename Stub, typename Request, typename Response>
Result<Response> AskNode(const CommandContext& context, const std::string& endpoint,
                         grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                      Response*),
                         const Request& request, std::chrono::milliseconds timeout,
                         NodeWork work = NodeWork::kQuery) {
  if (std::optional<CallError> fault = FindTextFault(request)) {
    return *std::move(fault);
  }
  CallPlan plan;
  plan.kind = CallKind::kIdempotent;
  plan.deadline = std::chrono::steady_clock::now() + timeout;
  plan.pinned_endpoint = endpoint;
  if (work == NodeWork::kFormat) {
    plan.attempt_timeout = timeout;
  }
  Response response;
  const Result<std::string> answered =
      RunCall(*context.endpoints, plan,
              [&](const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& call) {
                Stub stub(channel);
                return (stub.*method)(&call, request, &response);
              });
  if (!answered.ok()) {
    CallError error = answered.error();
    error.message = Format("{}: {}", endpoint, error.message);
    return error;
  }
  return response;
}

}  // namespace kvorum::client::cli
