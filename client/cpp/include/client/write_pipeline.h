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

// Sends the writes of many threads on one call (PipelineService), those that wait together in one
// message. The call and its two threads live while writes come. Owned by ControllerClient.
// Thread-safe.
class WritePipeline {
 public:
  // A larger write gains nothing, and would hold up the others.
  static constexpr size_t kMaxWriteBytes = 128 << 10;
  // Fewer writes at a time are faster by calls of their own, which wake no other thread.
  static constexpr int kMinOverlap = 4;

  // Counts one attempt as under way while it lives, whichever way it takes.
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

  // Returns the status that a call of its own would have had; with OK `result` is set. Absent: the
  // write was not carried out and needs a call of its own, as with a controller of an earlier
  // release. Blocks until `deadline` at most.
  std::optional<grpc::Status> Write(const std::shared_ptr<grpc::Channel>& channel,
                                    v1::PipelinedWrite write, TimePoint deadline,
                                    v1::PipelinedResult& result);

 private:
  class Stream;

  std::shared_ptr<Stream> StreamOn(const std::shared_ptr<grpc::Channel>& channel);

  std::atomic<int> writers_ = 0;
  std::mutex mutex_;                // guards all below
  std::shared_ptr<Stream> stream_;  // earlier ones live on with the writes that wait on them
};

}  // namespace kvorum::client
