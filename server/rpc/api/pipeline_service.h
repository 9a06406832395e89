#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "kvorum/v1/pipeline.grpc.pb.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/security.h"
#include "server/runtime/node_runner.h"
#include "server/runtime/request_observer.h"

namespace kvorum::rpc {

// Accepts many writes on one call and dispatches each to the node loop like a unary request. The
// writes of one message share a turn, and the results of one turn share a message. Owned by
// GrpcServer; called on gRPC's threads and answered from the node loop.
class PipelineServiceImpl final
    : public RawMethods<v1::PipelineService::Service,
                        v1::PipelineService::WithRawCallbackMethod_Write> {
 public:
  static constexpr int kMaxWritesPerMessage = 1'000;
  // Reading from a call pauses while this many writes or bytes wait for their results to be sent.
  static constexpr size_t kMaxOpenWrites = 4'096;
  static constexpr size_t kMaxOpenBytes = 16 << 20;

  PipelineServiceImpl(NodeRunner& runner, RequestObserver& observer,
                      std::shared_ptr<Security> security)
      : runner_(runner), observer_(observer), security_(std::move(security)) {}

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Write(
      grpc::CallbackServerContext* context) override;

 private:
  class Pipeline;

  NodeRunner& runner_;
  RequestObserver& observer_;
  const std::shared_ptr<Security> security_;
};

}  // namespace kvorum::rpc
