#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>

#include <utility>

#include "absl/status/status.h"
#include "server/base/worker_pool.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {

// Serves a unary call whose handler may block, which a gRPC callback thread must never do because
// it also carries Raft traffic. If `admitted` is an error, the call fails at once and takes no
// place in the queue. Otherwise `handler` runs on `pool`, unless the caller has given up by then,
// and returns an absl::StatusOr of the response. The pool must outlive the server.
template <typename Handler>
grpc::ServerUnaryReactor* ServeOnPool(WorkerPool& pool, grpc::CallbackServerContext* context,
                                      grpc::ByteBuffer* response, const absl::Status& admitted,
                                      Handler handler) {
  grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
  if (!admitted.ok()) {
    reactor->Finish(ToGrpcStatus(admitted));
    return reactor;
  }
  pool.Submit([context, reactor, response, handler = std::move(handler)](const absl::Status& go) {
    if (!go.ok() || context->IsCancelled()) {
      reactor->Finish(go.ok() ? grpc::Status::CANCELLED : ToGrpcStatus(go));
      return;
    }
    const auto result = handler();
    if (result.ok()) {
      WriteResponse(*result, response);
    }
    reactor->Finish(ToGrpcStatus(result.status()));
  });
  return reactor;
}

}  // namespace kvorum::rpc
