#pragma once

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>

#include "client/cli/cli.h"
#include "client/retry.h"
#include "kvorum/v1/cluster.grpc.pb.h"

namespace kvorum::client::cli {

// Calls a node-local method on the controller at `endpoint`, with `timeout` and without failover.
// Errors name the endpoint.
template <typename Stub, typename Request, typename Response>
Result<Response> AskNode(const CommandContext& context, const std::string& endpoint,
                         grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                      Response*),
                         const Request& request, std::chrono::milliseconds timeout) {
  if (std::optional<CallError> fault = FindTextFault(request)) {
    return *std::move(fault);
  }
  CallPlan plan;
  plan.kind = CallKind::kIdempotent;
  plan.deadline = std::chrono::steady_clock::now() + timeout;
  plan.pinned_endpoint = endpoint;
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
