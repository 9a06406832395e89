#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "kvorum/v1/pipeline.grpc.pb.h"
#include "server/base/budget.h"
#include "server/rpc/api/stall_watch.h"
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
  // These limit all calls together, and the results that they have not sent yet.
  static constexpr size_t kMaxPipelines = 20'000;
  static constexpr size_t kMaxResultBytes = 64 << 20;

  PipelineServiceImpl(NodeRunner& runner, RequestObserver& observer,
                      std::shared_ptr<Security> security, StallWatch& stalls)
      : runner_(runner),
        observer_(observer),
        security_(std::move(security)),
        stalls_(stalls),
        budget_({"pipelines", "pipelines and their unread results", kMaxPipelines, kMaxResultBytes},
                &runner.budgets()) {}

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Write(
      grpc::CallbackServerContext* context) override;

 private:
  class Pipeline;

  NodeRunner& runner_;
  RequestObserver& observer_;
  const std::shared_ptr<Security> security_;
  StallWatch& stalls_;
  Budget budget_;
};

}  // namespace kvorum::rpc
