#pragma once

#include <grpcpp/channel.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>

#include "client/time_point.h"
#include "kvorum/v1/pipeline.pb.h"

namespace kvorum::client {

// Sends the writes of many threads over one PipelineService call, and batches waiting writes into
// one message. The call and its two threads end when it is idle. Owned by ControllerClient.
// Thread-safe.
class WritePipeline {
 public:
  // A larger write gains nothing, and would hold up the others.
  static constexpr size_t kMaxWriteBytes = 128 << 10;
  // With fewer concurrent writes, separate calls are faster because they wake no other thread.
  static constexpr int kMinOverlap = 4;

  // Counts one attempt as in progress during its lifetime, whether or not it is pipelined.
  class Writer {
   public:
    explicit Writer(WritePipeline& pipeline) : count_(pipeline.writers_), place_(++count_) {}
    ~Writer() { --count_; }
    Writer(const Writer&) = delete;
    Writer& operator=(const Writer&) = delete;

    bool has_company() const { return place_ >= kMinOverlap; }

   private:
    std::atomic<int>& count_;
    const int place_;
  };

  // Returns the status that a separate call would have had, and sets `result` if it is OK. Returns
  // nullopt if the write was not executed and needs a separate call, as with an older controller.
  // Blocks until `deadline` at most.
  std::optional<grpc::Status> Write(const std::shared_ptr<grpc::Channel>& channel,
                                    v1::PipelinedWrite write, TimePoint deadline,
                                    v1::PipelinedResult& result);

 private:
  class Stream;

  std::shared_ptr<Stream> StreamOn(const std::shared_ptr<grpc::Channel>& channel);

  std::atomic<int> writers_ = 0;
  std::mutex mutex_;                // guards all below
  std::shared_ptr<Stream> stream_;  // pending writes keep earlier streams alive
};

}  // namespace kvorum::client
