// The floor of the benchmarks: a gRPC server that does no work of its own. It serves etcd's Put and
// Watch on raw bytes. Put echoes its request and forwards it to all watchers. It runs with the
// daemon's allocator and gRPC settings until it is killed, so it never frees a watcher.

#include <fmt/format.h>
#include <grpcpp/grpcpp.h>

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "etcd/rpc.grpc.pb.h"
#include "server/base/check.h"
#include "server/rpc/compat/library_setup.h"
#include "server/rpc/compat/poller_warmer.h"
#include "server/rpc/compat/polling_threads.h"

namespace kvorum::bench {
namespace {

using etcdserverpb::KV;
using etcdserverpb::Watch;

struct Watcher {
  virtual ~Watcher() = default;
  // Starts to write `message`.
  virtual void Send() = 0;

  size_t position = 0;  // in the log
  grpc::ByteBuffer message;
};

// Keeps one message in flight for each watcher. A message carries all writes since the previous
// one, as in Kvorum. Thread-safe.
class FanOut {
 public:
  // Sends the first message, which is empty.
  void Add(Watcher& watcher) {
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      has_watchers_ = true;
      watcher.position = log_.size();
    }
    const grpc::Slice empty;
    watcher.message = grpc::ByteBuffer(&empty, 1);
    watcher.Send();
  }

  void Append(const grpc::ByteBuffer& write) {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (has_watchers_) {
      KVORUM_CHECK(write.DumpToSingleSlice(&log_.emplace_back()).ok(), "cannot read a request");
      is_due_ = true;
      due_.notify_one();
    }
  }

  void OnSent(Watcher& watcher) {
    const std::lock_guard<std::mutex> lock(mutex_);
    idle_.push_back(&watcher);
    if (watcher.position < log_.size()) {
      is_due_ = true;
      due_.notify_one();
    }
  }

  void WaitUntilDue() {
    std::unique_lock<std::mutex> lock(mutex_);
    due_.wait(lock, [this] { return is_due_; });
  }

  bool is_due() {
    const std::lock_guard<std::mutex> lock(mutex_);
    return is_due_;
  }

  // Sends a message to each idle watcher that is behind.
  void Flush() {
    std::vector<Watcher*> behind;
    {
      const std::lock_guard<std::mutex> lock(mutex_);
      is_due_ = false;
      for (Watcher* watcher : std::exchange(idle_, {})) {
        const size_t from = std::exchange(watcher->position, log_.size());
        if (from == log_.size()) {
          idle_.push_back(watcher);
        } else {
          watcher->message = grpc::ByteBuffer(&log_[from], log_.size() - from);
          behind.push_back(watcher);
        }
      }
    }
    for (Watcher* watcher : behind) {
      watcher->Send();
    }
  }

 private:
  std::mutex mutex_;  // guards all below
  std::condition_variable due_;
  bool is_due_ = false;
  bool has_watchers_ = false;
  std::vector<grpc::Slice> log_;
  std::vector<Watcher*> idle_;
};

std::unique_ptr<grpc::Server> Listen(grpc::ServerBuilder& builder, const std::string& endpoint) {
  builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
  builder.AddListeningPort(endpoint, grpc::InsecureServerCredentials());
  std::unique_ptr<grpc::Server> server = builder.BuildAndStart();
  KVORUM_CHECK(server != nullptr, "cannot listen on {}", endpoint);
  return server;
}

// Uses the callback API and writes stream messages from a separate thread.
class CallbackServer : KV::WithRawCallbackMethod_Put<KV::Service>,
                       Watch::WithRawCallbackMethod_Watch<Watch::Service> {
 public:
  [[noreturn]] void Serve(const std::string& endpoint) {
    grpc::ServerBuilder builder;
    builder.RegisterService(static_cast<KV::Service*>(this));
    builder.RegisterService(static_cast<etcdserverpb::Watch::Service*>(this));
    const std::unique_ptr<grpc::Server> server = Listen(builder, endpoint);
    std::optional<rpc::PollerWarmer> warmer;
    if (rpc::HasPollingThreads()) {
      warmer.emplace(*server);
    }
    for (;;) {
      fan_out_.WaitUntilDue();
      fan_out_.Flush();
    }
  }

 private:
  using WatchReactor = grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>;

  struct Reactor final : Watcher, WatchReactor {
    explicit Reactor(FanOut& owner) : fan_out(owner) {}
    void Send() override { StartWrite(&message); }
    void OnWriteDone(bool ok) override {
      if (ok) {
        fan_out.OnSent(*this);
      }
    }
    void OnDone() override {}

    FanOut& fan_out;
  };

  grpc::ServerUnaryReactor* Put(grpc::CallbackServerContext* context,
                                const grpc::ByteBuffer* request,
                                grpc::ByteBuffer* response) override {
    fan_out_.Append(*request);
    *response = *request;
    grpc::ServerUnaryReactor* reactor = context->DefaultReactor();
    reactor->Finish(grpc::Status::OK);
    return reactor;
  }

  WatchReactor* Watch(grpc::CallbackServerContext*) override {
    auto* reactor = new Reactor(fan_out_);
    fan_out_.Add(*reactor);
    return reactor;
  }

  FanOut fan_out_;
};

// Uses the completion-queue API on the calling thread alone.
class QueueServer {
 public:
  [[noreturn]] void Serve(const std::string& endpoint) {
    grpc::ServerBuilder builder;
    builder.RegisterService(&kv_);
    builder.RegisterService(&watch_);
    queue_ = builder.AddCompletionQueue();
    const std::unique_ptr<grpc::Server> server = Listen(builder, endpoint);
    // gRPC rejects calls that wait for a free slot if there are more than 1,000 of them.
    for (int i = 0; i < kSlots; ++i) {
      new PutCall(*this);
      new WatchCall(*this);
    }
    for (;;) {
      // Handle all pending events before the next round of messages, so that writes are combined.
      const gpr_timespec deadline = fan_out_.is_due() ? gpr_inf_past(GPR_CLOCK_MONOTONIC)
                                                      : gpr_inf_future(GPR_CLOCK_MONOTONIC);
      void* tag = nullptr;
      bool ok = false;
      if (queue_->AsyncNext(&tag, &ok, deadline) == grpc::CompletionQueue::GOT_EVENT) {
        static_cast<Call*>(tag)->OnEvent(ok);
      } else {
        fan_out_.Flush();
      }
    }
  }

 private:
  static constexpr int kSlots = 256;

  // Waits for one call of its method, and then creates its successor.
  struct Call {
    explicit Call(QueueServer& owner) : server(owner) {}
    virtual ~Call() = default;
    virtual void OnEvent(bool ok) = 0;
    void* tag() { return this; }

    QueueServer& server;
    grpc::ServerContext context;
    grpc::ByteBuffer request;
    bool has_arrived = false;
  };

  struct PutCall final : Call {
    explicit PutCall(QueueServer& owner) : Call(owner) {
      server.kv_.RequestPut(&context, &request, &writer, server.queue_.get(), server.queue_.get(),
                            tag());
    }
    void OnEvent(bool ok) override {
      if (std::exchange(has_arrived, true) || !ok) {
        delete this;
        return;
      }
      new PutCall(server);
      server.fan_out_.Append(request);
      writer.Finish(request, grpc::Status::OK, tag());
    }

    grpc::ServerAsyncResponseWriter<grpc::ByteBuffer> writer{&context};
  };

  struct WatchCall final : Call, Watcher {
    explicit WatchCall(QueueServer& owner) : Call(owner) {
      server.watch_.RequestWatch(&context, &writer, server.queue_.get(), server.queue_.get(),
                                 tag());
    }
    void Send() override { writer.Write(message, tag()); }
    void OnEvent(bool ok) override {
      if (!ok) {
        return;
      }
      if (std::exchange(has_arrived, true)) {
        server.fan_out_.OnSent(*this);
      } else {
        new WatchCall(server);
        server.fan_out_.Add(*this);
      }
    }

    grpc::ServerAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer> writer{&context};
  };

  KV::WithRawMethod_Put<KV::Service> kv_;
  Watch::WithRawMethod_Watch<Watch::Service> watch_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  FanOut fan_out_;
};

}  // namespace
}  // namespace kvorum::bench

int main(int argc, char** argv) {
  const std::string_view api = argc == 3 ? argv[1] : "";
  kvorum::rpc::SetUpLibraries();
  if (api == "callback") {
    kvorum::bench::CallbackServer().Serve(argv[2]);
  } else if (api == "queue") {
    kvorum::bench::QueueServer().Serve(argv[2]);
  }
  fmt::print(stderr, "Usage: bare_server callback|queue HOST:PORT\n");
  return 2;
}
