#pragma once

#include <grpc/grpc.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <memory>
#include <new>
#include <utility>

#include "server/base/budget.h"
#include "server/rpc/api/call_context.h"
#include "server/runtime/node_runner.h"

namespace kvorum::rpc {

// One unary call. It holds the request's lease until the response has been sent, and reports a
// cancellation to the node. Like gRPC's default reactor, it costs no allocation and no thread hop.
class UnaryReactor final : public grpc::ServerUnaryReactor {
 public:
  // The reactor lives in the call's arena until OnDone.
  static UnaryReactor* Create(grpc::CallbackServerContext& call, NodeRunner& runner) {
    return new (grpc_call_arena_alloc(call.c_call(), sizeof(UnaryReactor))) UnaryReactor(runner);
  }

  // REQUIRES: the request is not yet queued.
  void Hold(Budget::Lease lease, std::shared_ptr<Cancellation> cancellation) {
    lease_ = std::move(lease);
    cancellation_ = std::move(cancellation);
  }
  Budget::Lease& lease() { return lease_; }

  void OnCancel() override { PostCancel(runner_, cancellation_); }
  void OnDone() override { std::destroy_at(this); }

 private:
  explicit UnaryReactor(NodeRunner& runner) : runner_(runner) {}

  // The reactions never block, so gRPC need not schedule them on its executor.
  bool InternalInlineable() override { return true; }

  NodeRunner& runner_;
  Budget::Lease lease_;
  std::shared_ptr<Cancellation> cancellation_;
};

}  // namespace kvorum::rpc
