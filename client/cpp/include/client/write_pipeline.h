#pragma once

#include <grpcpp/channel.h>

#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>

#include "client/call_batcher.h"
#include "client/time_point.h"
#include "kvorum/v1/pipeline.pb.h"

namespace kvorum::client {

// Sends the writes of many threads over one PipelineService call, and batches waiting writes into
// one message. The call and its two threads end when it is idle, or when a write on it times out.
// Owned by ControllerClient. Thread-safe.
class WritePipeline : public CallBatcher {
 public:
  // A larger write gains nothing, and would hold up the others.
  static constexpr size_t kMaxWriteBytes = 128 << 10;

  using Writer = Caller;

  // Returns the status that a separate call would have had, and sets `result` if it is OK. Returns
  // nullopt if the write was not executed and needs a separate call.
  // Blocks until `deadline` at most.
  std::optional<grpc::Status> Write(const std::shared_ptr<grpc::Channel>& channel,
                                    v1::PipelinedWrite write, TimePoint deadline,
                                    v1::PipelinedResult& result);

 private:
  class Stream;

  std::shared_ptr<Stream> StreamOn(const std::shared_ptr<grpc::Channel>& channel);

  std::mutex mutex_;                // guards all below
  std::shared_ptr<Stream> stream_;  // pending writes keep earlier streams alive
};

}  // namespace kvorum::client
