#pragma once

#include <grpcpp/completion_queue.h>

#include <functional>
#include <memory>
#include <thread>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/rpc/api/corks.h"
#include "server/runtime/publish_runner.h"

namespace kvorum::rpc {

// Brings the completions of stream operations to the publish loop. Most writes complete at once,
// and wake no thread. For the others, a thread waits on the queue, wakes the loop, and sleeps until
// the loop has drained the queue. Owned by StreamServiceImpl.
class StreamEvents {
 public:
  // The tag of an operation points to this. It is called in a later task of the publish loop.
  using Handler = std::function<void(Now, publish::UpdatePublisher&, bool ok)>;

  explicit StreamEvents(PublishRunner& publisher);
  // REQUIRES: no operation is pending, and the publish loop still runs.
  ~StreamEvents();
  StreamEvents(const StreamEvents&) = delete;
  StreamEvents& operator=(const StreamEvents&) = delete;

  grpc::CompletionQueue& queue() { return *queue_; }

  // Calls `start`, which begins a write to `socket`. Publish loop only.
  void Write(Socket socket, absl::FunctionRef<void()> start);

 private:
  struct Event {
    void* tag = nullptr;
    bool ok = false;
  };

  void RelayLateEvents();
  void Drain(Now now, publish::UpdatePublisher& publisher);
  void RunOnLoop(const PublishRunner::PublisherTask& task);

  PublishRunner& publisher_;
  const std::unique_ptr<grpc::CompletionQueue> queue_;

  // Publish loop only.
  std::vector<Event> completed_;
  bool is_drain_posted_ = false;
  Corks corks_;

  std::thread relay_;
};

}  // namespace kvorum::rpc
