#include "server/rpc/api/stream_service.h"

#include <fmt/format.h>
#include <grpcpp/support/byte_buffer.h>

#include <optional>
#include <utility>

#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/rpc/transport/callers.h"
#include "server/rpc/transport/message_codec.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::rpc {
namespace {

constexpr char kMethod[] = "MetadataStreamService/Subscribe";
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

// One subscription's gRPC side: passes what the publisher delivers to the stream and what the
// stream says to the publisher. Owns itself, from Subscribe until after OnDone. State belongs to
// the publish loop; gRPC's threads only post to it.
class StreamServiceImpl::SubscriptionReactor final
    : public grpc::ServerWriteReactor<grpc::ByteBuffer>,
      public publish::SubscriberSink,
      private StreamWrites::Writer {
 public:
  SubscriptionReactor(StreamServiceImpl& service, grpc::CallbackServerContext& context)
      : service_(service), context_(context), socket_(service.sockets_.Find(context.peer())) {}

  void Start(v1::SubscribeRequest request, CallerPtr caller) {
    Post([this, request = std::move(request), caller = std::move(caller),
          address = AddressOf(context_.peer())](Now now, publish::UpdatePublisher& publisher) {
      if (!finished_) {
        id_ = publisher.Subscribe(now.now, request, *this, caller, address);
        old_at_ = OldAt(now.now, service_.security_->client_max_age(), *id_);
      }
    });
  }

  void Refuse(absl::Status status) {
    Post([this, status = std::move(status)](Now, publish::UpdatePublisher&) {
      closed_ = true;
      FinishOnce(status);
    });
  }

  // --- from the publisher, on its loop ---
  void Deliver(const publish::Delivery& delivery) override {
    message_ = service_.encoder_.Encode(delivery);
    writing_ = true;
    service_.writes_.OnBegin(socket_);
    StartWrite(&message_);
  }

  void Close(absl::Status status) override {
    closed_ = true;
    if (!writing_) {
      FinishOnce(status);
      return;
    }
    // What was written goes out before the status.
    status_after_write_ = status;
    if (status.code() == absl::StatusCode::kResourceExhausted) {
      // The subscriber takes nothing, so neither write nor status would ever end.
      context_.TryCancel();
    }
  }

  // --- from gRPC ---
  void OnWriteDone(bool ok) override { service_.writes_.OnEnd(*this, ok); }

  void OnCancel() override {
    Post([this](Now, publish::UpdatePublisher& publisher) { Leave(publisher); });
  }

  void OnDone() override {
    // Behind whatever is posted already and names this object.
    Post([this](Now, publish::UpdatePublisher&) {
      StreamServiceImpl& service = service_;
      delete this;
      service.OnReactorGone();
    });
  }

 private:
  void OnWriteEnded(Now now, publish::UpdatePublisher& publisher, bool ok) override {
    writing_ = false;
    message_.Clear();  // an idle stream must not keep its last message
    if (status_after_write_.has_value()) {
      FinishOnce(*status_after_write_);
    } else if (!ok) {
      Leave(publisher);
    } else if (!closed_ && now.now >= old_at_) {
      // Before gRPC replaces its connection and cuts it. No GoAway: that sends clients to the
      // leader. Bookmarks see to it that this moment comes.
      publisher.OnClosed(*id_);
      closed_ = true;
      FinishOnce(absl::OkStatus());
    } else if (!closed_) {
      publisher.OnReady(now.now, *id_);
    }
  }

  void Post(PublishRunner::PublisherTask task) {
    const bool posted = service_.publisher_.Post(std::move(task));
    KVORUM_CHECK(posted, "the publish loop was stopped before the stream service was idle");
  }

  // The subscriber is gone.
  void Leave(publish::UpdatePublisher& publisher) {
    if (!closed_ && id_.has_value()) {
      publisher.OnClosed(*id_);
    }
    closed_ = true;
    FinishOnce(absl::CancelledError());
  }

  void FinishOnce(const absl::Status& status) {
    if (!std::exchange(finished_, true)) {
      service_.observer_.OnReply(kMethod, status.code());
      Finish(ToGrpcStatus(status));
    }
  }

  StreamServiceImpl& service_;
  grpc::CallbackServerContext& context_;
  const Socket socket_;

  // Publish loop only.
  std::optional<publish::SubscriptionId> id_;
  TimePoint old_at_ = kNever;
  grpc::ByteBuffer message_;  // of the write in flight
  bool writing_ = false;
  bool closed_ = false;  // the publisher knows this sink no more
  std::optional<absl::Status> status_after_write_;
  bool finished_ = false;
};

grpc::ServerWriteReactor<grpc::ByteBuffer>* StreamServiceImpl::Subscribe(
    grpc::CallbackServerContext* context, const grpc::ByteBuffer* request) {
  {
    MutexLock lock(mutex_);
    ++reactors_;
  }
  auto* reactor = new SubscriptionReactor(*this, *context);
  absl::StatusOr<v1::SubscribeRequest> parsed = ParseSubscribeRequest(request);
  absl::StatusOr<CallerPtr> caller = security_->FindCaller(*context);
  if (parsed.ok() && caller.ok()) {
    reactor->Start(*std::move(parsed), *std::move(caller));
  } else {
    reactor->Refuse(caller.ok() ? parsed.status() : caller.status());
  }
  return reactor;
}

void StreamServiceImpl::OnReactorGone() {
  MutexLock lock(mutex_);
  --reactors_;
  reactors_changed_.NotifyAll();
}

void StreamServiceImpl::WaitUntilIdle() {
  MutexLock lock(mutex_);
  while (reactors_ > 0) {
    reactors_changed_.Wait(mutex_);
  }
}

}  // namespace kvorum::rpc
