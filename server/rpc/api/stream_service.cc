#include "server/rpc/api/stream_service.h"

#include <fmt/format.h>
#include <grpcpp/support/byte_buffer.h>
#include <pthread.h>

#include <optional>
#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/rpc/compat/non_polling_queue.h"
#include "server/rpc/transport/callers.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {
namespace {

constexpr char kMethod[] = "MetadataStreamService/Subscribe";
// Further new calls wait inside gRPC until the acceptor has caught up.
constexpr int kAwaitedCalls = 256;
// The largest valid request is about 370 kB.
constexpr size_t kMaxSubscribeRequestBytes = size_t{512} << 10;

// When a stream that begins now must end. Spread over a tenth: after the start of a node all begin
// together, and their ends are as many handshakes.
TimePoint OldAt(TimePoint now, Duration max_age, publish::SubscriptionId id) {
  constexpr int64_t kSteps = 100;
  const auto step = static_cast<int64_t>(id.value() % kSteps);
  return max_age > Duration::zero() ? now + max_age - max_age / (10 * kSteps) * step : kNever;
}

absl::StatusOr<v1::SubscribeRequest> ParseSubscribeRequest(const grpc::ByteBuffer* bytes) {
  if (const size_t size = bytes->Length(); size > kMaxSubscribeRequestBytes) {
    return MakeError(ErrorReason::REQUEST_TOO_LARGE,
                     fmt::format("the request has {} bytes, and a subscription takes at most {}; "
                                 "use a smaller filter",
                                 size, kMaxSubscribeRequestBytes));
  }
  return ParseRequest<v1::SubscribeRequest>(bytes);
}

}  // namespace

// Connects one call to the publisher. It deletes itself once the call is done and no operation is
// pending. After Begin, it is used only on the publish loop.
class StreamServiceImpl::Call final : public publish::SubscriberSink {
 public:
  explicit Call(StreamServiceImpl& service) : service_(service) {
    context_.AsyncNotifyWhenDone(&on_done_);
    service.RequestSubscribe(&context_, &request_, &writer_, &service.events_->queue(),
                             service.arrivals_.get(), this);
  }

  void Begin() {
    const std::string peer = context_.peer();
    socket_ = service_.sockets_.Find(peer);
    absl::StatusOr<v1::SubscribeRequest> parsed = ParseSubscribeRequest(&request_);
    request_.Clear();
    Post([this, request = std::move(parsed), caller = service_.security_->FindCaller(context_),
          address = AddressOf(peer)](Now now, publish::UpdatePublisher& publisher) {
      if (!caller.ok() || !request.ok()) {
        Close(caller.ok() ? request.status() : caller.status());
      } else if (!end_.has_value()) {
        id_ = publisher.Subscribe(now.now, *request, *this, *caller, address);
        old_at_ = OldAt(now.now, service_.security_->client_max_age(), *id_);
      }
      Release();
    });
  }

  void Deliver(const publish::Delivery& delivery) override {
    is_writing_ = true;
    ++pending_;
    service_.events_->Write(
        socket_, [&] { writer_.Write(service_.encoder_.Encode(delivery), &on_written_); });
  }

  void Close(absl::Status status) override {
    if (end_.has_value()) {
      return;
    }
    service_.observer_.OnReply(kMethod, status.code());
    end_ = std::move(status);
    if (!is_writing_) {
      Finish();
    } else if (absl::IsResourceExhausted(*end_)) {
      // The subscriber reads nothing, so neither the write nor the status would ever end.
      context_.TryCancel();
    }
  }

 private:
  void OnWritten(Now now, publish::UpdatePublisher& publisher, bool ok) {
    is_writing_ = false;
    if (end_.has_value()) {
      Finish();
    } else if (!ok) {
      Leave(publisher, absl::CancelledError());
    } else if (now.now >= old_at_) {
      // The stream ends before gRPC replaces its connection. A GoAway would send clients to the
      // leader. Bookmarks make sure that an idle stream gets here too.
      Leave(publisher, absl::OkStatus());
    } else {
      publisher.OnReady(now.now, *id_);
    }
    Release();
  }

  void OnDone(publish::UpdatePublisher& publisher) {
    is_done_ = true;
    Leave(publisher, absl::CancelledError());
    Release();
  }

  void Leave(publish::UpdatePublisher& publisher, const absl::Status& status) {
    if (!end_.has_value() && id_.has_value()) {
      publisher.OnClosed(*id_);
    }
    Close(status);
  }

  void Finish() {
    if (!is_done_) {
      ++pending_;
      writer_.Finish(ToGrpcStatus(*end_), &on_finished_);
    }
  }

  void Release() {
    if (--pending_ == 0) {
      // A separate task does this, because one of the call's own handlers is running.
      Post([this](Now, publish::UpdatePublisher&) { service_.Delete(this); });
    }
  }

  void Post(PublishRunner::PublisherTask task) {
    const bool posted = service_.publisher_.Post(std::move(task));
    KVORUM_CHECK(posted, "the publish loop was stopped before the stream service");
  }

  StreamServiceImpl& service_;
  grpc::ServerContext context_;
  grpc::ByteBuffer request_;
  grpc::ServerAsyncWriter<grpc::ByteBuffer> writer_{&context_};
  StreamEvents::Handler on_written_ = [this](Now now, auto& publisher, bool ok) {
    OnWritten(now, publisher, ok);
  };
  StreamEvents::Handler on_finished_ = [this](Now, auto&, bool) { Release(); };
  StreamEvents::Handler on_done_ = [this](Now, auto& publisher, bool) { OnDone(publisher); };

  Socket socket_ = kNoSocket;
  std::optional<publish::SubscriptionId> id_;
  TimePoint old_at_ = kNever;
  int pending_ = 2;  // the task of Begin, `on_done_`, and each operation in flight
  bool is_writing_ = false;
  bool is_done_ = false;
  std::optional<absl::Status> end_;  // set once the publisher no longer knows this sink
};

void StreamServiceImpl::AddQueueTo(grpc::ServerBuilder& builder) {
  arrivals_ = AddNonPollingQueue(builder);
}

void StreamServiceImpl::Start() {
  events_.emplace(publisher_);
  acceptor_ = std::thread([this] { AcceptCalls(); });
}

void StreamServiceImpl::AcceptCalls() {
  pthread_setname_np(pthread_self(), "kv-subscribe");
  for (int i = 0; i < kAwaitedCalls; ++i) {
    AwaitCall();
  }
  void* tag = nullptr;
  bool has_arrived = false;
  // The server's shutdown fails every request for a call.
  for (int awaited = kAwaitedCalls; awaited > 0 && arrivals_->Next(&tag, &has_arrived);) {
    if (has_arrived) {
      AwaitCall();
      static_cast<Call*>(tag)->Begin();
    } else {
      Delete(static_cast<Call*>(tag));
      --awaited;
    }
  }
}

void StreamServiceImpl::AwaitCall() {
  new Call(*this);
  MutexLock lock(mutex_);
  ++calls_;
}

void StreamServiceImpl::Delete(const Call* call) {
  delete call;
  MutexLock lock(mutex_);
  --calls_;
  calls_changed_.NotifyAll();
}

void StreamServiceImpl::Stop() {
  if (acceptor_.joinable()) {
    acceptor_.join();
  }
  for (MutexLock lock(mutex_); calls_ > 0;) {
    calls_changed_.Wait(mutex_);
  }
  events_.reset();
}

}  // namespace kvorum::rpc
