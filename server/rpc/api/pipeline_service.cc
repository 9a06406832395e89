#include "server/rpc/api/pipeline_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <string_view>
#include <variant>

#include "server/base/errors.h"
#include "server/base/mutex.h"
#include "server/rpc/api/unary_call.h"
#include "server/rpc/transport/status_codec.h"
#include "server/runtime/clock.h"

namespace kvorum::rpc {
namespace {

constexpr std::string_view kPipelineMethod = "PipelineService/Write";
// Well below the 4 MiB that gRPC's clients take by default.
constexpr size_t kResultBytesPerMessage = 1 << 20;

v1::PipelinedResult ToResult(const absl::Status& status) {
  const grpc::Status told = ToGrpcStatus(status);
  v1::PipelinedResult result;
  result.mutable_failure()->set_code(told.error_code());
  result.mutable_failure()->set_message(told.error_message());
  result.mutable_failure()->set_details(told.error_details());
  return result;
}

v1::PipelinedResult ToResult(controller::CommandReply reply) {
  v1::PipelinedResult result;
  if (auto* put = std::get_if<v1::PutEntryResponse>(&reply)) {
    *result.mutable_put_entry() = std::move(*put);
  } else if (auto* deleted = std::get_if<v1::DeleteEntryResponse>(&reply)) {
    *result.mutable_delete_entry() = std::move(*deleted);
  } else {
    *result.mutable_commit() = std::get<v1::CommitResponse>(std::move(reply));
  }
  return result;
}

}  // namespace

// One call. It owns itself until OnDone, which follows the replies to all accepted writes.
// Thread-safe.
class PipelineServiceImpl::Pipeline final
    : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
      public std::enable_shared_from_this<Pipeline> {
 public:
  explicit Pipeline(PipelineServiceImpl& service) : service_(service) {}

  void Start(const grpc::CallbackServerContext& context) {
    self_ = shared_from_this();
    deadline_ = DeadlineFromSystemTime(context.deadline());
    const Duration max_age = service_.security_->client_max_age();
    old_at_ = max_age > Duration::zero() ? ReadSteadyTime() + max_age : kNever;
    absl::StatusOr<CallerPtr> caller = service_.security_->FindCaller(context);
    MutexLock lock(mutex_);
    if (caller.ok()) {
      caller_ = *std::move(caller);
    } else {
      end_ = caller.status();
    }
    Continue();
  }

  void OnReadDone(bool ok) override {
    const absl::Status status = ok ? TakeMessage() : absl::OkStatus();
    MutexLock lock(mutex_);
    is_reading_ = false;
    // An old call is ended before gRPC replaces its connection and cancels it.
    if (!ok || !status.ok() || ReadSteadyTime() >= old_at_) {
      end_ = status;
    }
    Continue();
  }

  void OnWriteDone(bool ok) override {
    MutexLock lock(mutex_);
    is_writing_ = false;
    is_broken_ = !ok;
    ForgetOldest();
    Continue();
  }

  void OnDone() override { self_.reset(); }

 private:
  // Results that are sent in one message.
  struct Outgoing {
    v1::WriteResponse message;
    size_t bytes = 0;
    size_t request_bytes = 0;
  };

  // Receives the result of one write.
  struct Replier {
    Pipeline& pipeline;
    uint64_t tag = 0;
    size_t request_bytes = 0;
    TimePoint begin;
    std::string_view method = kPipelineMethod;
    RequestClass request_class = RequestClass::kWrite;

    // Handles a write that is rejected while its message is read. OnReadDone sends the result.
    void operator()(const absl::Status& refusal) const { Add(refusal.code(), ToResult(refusal)); }
    // Called on the node loop.
    void operator()(absl::StatusOr<controller::CommandReply> reply) const {
      pipeline.GoOnAfterTurn();
      const absl::StatusCode code = reply.status().code();
      Add(code, reply.ok() ? ToResult(*std::move(reply)) : ToResult(reply.status()));
    }

    void Add(absl::StatusCode code, v1::PipelinedResult result) const {
      pipeline.service_.observer_.OnAnswered(
          {method, code, request_class, ReadSteadyTime() - begin});
      result.set_tag(tag);
      pipeline.AddResult(std::move(result), request_bytes);
    }
  };

  absl::Status TakeMessage() EXCLUDES_LOCK(mutex_) {
    const size_t bytes = incoming_.Length();
    KVORUM_ASSIGN_OR_RETURN(v1::WriteRequest message, ParseRequest<v1::WriteRequest>(&incoming_));
    const size_t count = message.writes().size();
    if (count > kMaxWritesPerMessage) {
      return InvalidRequest(fmt::format("a message has {} writes; the limit is {}, split it", count,
                                        kMaxWritesPerMessage));
    }
    const size_t share = bytes / std::max<size_t>(count, 1);
    {
      MutexLock lock(mutex_);
      open_writes_ += count;
      open_bytes_ += count * share;
    }
    const TimePoint begin = ReadSteadyTime();
    EventLoop::Turn turn = service_.runner_.ShareTurn();
    for (v1::PipelinedWrite& write : *message.mutable_writes()) {
      Take(turn, write, Replier{*this, write.tag(), share, begin});
    }
    return absl::OkStatus();
  }

  void Take(EventLoop::Turn& turn, v1::PipelinedWrite& write, Replier reply) {
    const std::chrono::milliseconds timeout(write.timeout_ms());
    const RequestContext known{
        .deadline = timeout.count() > 0 ? std::min(deadline_, reply.begin + timeout) : deadline_,
        .caller = caller_};
    // A write counts under its unary method, so that write rates do not depend on the transport.
    const auto call = [&](std::string_view method, auto& request) {
      reply.method = method;
      reply.request_class =
          WaitsForBrokers(request) ? RequestClass::kPatient : RequestClass::kWrite;
      service_.runner_.Call(
          turn, Lane::kClient, reply,
          [known, message = std::move(request)](Node& node, Now now, auto done) mutable {
            node.requests().HandleCommand(now, std::move(message), known, std::move(done));
          });
    };
    switch (write.request_case()) {
      case v1::PipelinedWrite::kCommit:
        return call("MetadataService/Commit", *write.mutable_commit());
      case v1::PipelinedWrite::kPutEntry:
        return call("EntryService/Put", *write.mutable_put_entry());
      case v1::PipelinedWrite::kDeleteEntry:
        return call("EntryService/Delete", *write.mutable_delete_entry());
      case v1::PipelinedWrite::REQUEST_NOT_SET:
        return reply(InvalidRequest("the write must set commit, put_entry or delete_entry"));
    }
  }

  void AddResult(v1::PipelinedResult result, size_t request_bytes) EXCLUDES_LOCK(mutex_) {
    const size_t bytes = result.ByteSizeLong();
    MutexLock lock(mutex_);
    if (outgoing_.size() == (is_writing_ ? 1U : 0U) ||
        outgoing_.back().bytes + bytes > kResultBytesPerMessage) {
      outgoing_.emplace_back();
    }
    Outgoing& last = outgoing_.back();
    last.message.mutable_results()->Add(std::move(result));
    last.bytes += bytes;
    last.request_bytes += request_bytes;
    open_bytes_ += bytes;
  }

  void GoOnAfterTurn() {
    if (!std::exchange(waits_for_turn_end_, true)) {
      service_.runner_.AtTurnEnd([this, alive = shared_from_this()] {
        waits_for_turn_end_ = false;
        MutexLock lock(mutex_);
        Continue();
      });
    }
  }

  void ForgetOldest() REQUIRES_LOCK(mutex_) {
    const Outgoing& oldest = outgoing_.front();
    open_writes_ -= oldest.message.results().size();
    open_bytes_ -= oldest.bytes + oldest.request_bytes;
    outgoing_.pop_front();
  }

  // Starts any read, write or finish that is possible. gRPC runs no reaction inside these calls, so
  // holding the lock is safe.
  void Continue() REQUIRES_LOCK(mutex_) {
    while (is_broken_ && !outgoing_.empty()) {
      ForgetOldest();
    }
    if (!is_writing_ && !outgoing_.empty()) {
      is_writing_ = true;
      written_.Clear();
      WriteResponse(outgoing_.front().message, &written_);
      StartWrite(&written_);
    }
    if (is_reading_) {
      return;
    }
    if (!end_.has_value() && !is_broken_) {
      is_reading_ = open_writes_ < kMaxOpenWrites && open_bytes_ < kMaxOpenBytes;
      if (is_reading_) {
        StartRead(&incoming_);
      }
    } else if (open_writes_ == 0 && !std::exchange(is_finished_, true)) {
      const absl::Status status = is_broken_ ? absl::CancelledError() : *end_;
      service_.observer_.OnReply(kPipelineMethod, status.code());
      Finish(ToGrpcStatus(status));
    }
  }

  PipelineServiceImpl& service_;
  std::shared_ptr<Pipeline> self_;
  CallerPtr caller_;
  TimePoint deadline_ = kNever;
  TimePoint old_at_ = kNever;
  grpc::ByteBuffer incoming_;        // of the read in flight
  bool waits_for_turn_end_ = false;  // node's loop only

  Mutex mutex_;
  std::deque<Outgoing> outgoing_ GUARDED_BY(mutex_);  // the first may be in flight
  grpc::ByteBuffer written_ GUARDED_BY(mutex_);
  size_t open_writes_ GUARDED_BY(mutex_) = 0;  // accepted, but result not yet sent
  size_t open_bytes_ GUARDED_BY(mutex_) = 0;
  std::optional<absl::Status> end_ GUARDED_BY(mutex_);  // once set, nothing more is read
  bool is_reading_ GUARDED_BY(mutex_) = false;
  bool is_writing_ GUARDED_BY(mutex_) = false;
  bool is_broken_ GUARDED_BY(mutex_) = false;
  bool is_finished_ GUARDED_BY(mutex_) = false;
};

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* PipelineServiceImpl::Write(
    grpc::CallbackServerContext* context) {
  const auto pipeline = std::make_shared<Pipeline>(*this);
  pipeline->Start(*context);
  return pipeline.get();
}

}  // namespace kvorum::rpc
