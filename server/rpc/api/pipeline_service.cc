#include "server/rpc/api/pipeline_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <string_view>
#include <variant>

#include "server/base/errors.h"
#include "server/base/mutex.h"
#include "server/base/status_macros.h"
#include "server/rpc/api/call_context.h"
#include "server/rpc/transport/status_codec.h"
#include "server/runtime/clock.h"
#include "server/runtime/dispatcher.h"

namespace kvorum::rpc {
namespace {

constexpr std::string_view kPipelineMethod = "PipelineService/Write";
// Well below the 4 MiB that gRPC's clients take by default.
constexpr size_t kResultBytesPerMessage = 1 << 20;
// The memory of a decoded result beyond its encoded size. It is charged when the write is accepted.
constexpr size_t kResultOverheadBytes = 512;
// Results are charged in these units, so that most writes do not touch the budget.
constexpr size_t kChargeUnitBytes = 4096;

// Estimates the memory of `message`, whose encoded size is `bytes`.
size_t MemoryOf(const v1::WriteRequest& message, size_t bytes) {
  size_t commits = 0;
  for (const v1::PipelinedWrite& write : message.writes()) {
    commits += write.has_commit() ? controller::MemoryOf(write.commit()) : 0;
  }
  return std::max(bytes, commits);
}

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

  void Start(grpc::CallbackServerContext& context) {
    self_ = shared_from_this();
    stall_.emplace(service_.stalls_, context);
    const Duration max_age = service_.security_->client_max_age();
    old_at_ = max_age > Duration::zero() ? ReadSteadyTime() + max_age : kNever;
    MutexLock lock(mutex_);
    if (absl::Status status = Open(context); !status.ok()) {
      end_ = std::move(status);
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
    stall_->OnWriteDone();
    MutexLock lock(mutex_);
    is_writing_ = false;
    is_broken_ = !ok;
    ForgetOldest();
    Continue();
  }

  void OnCancel() override { PostCancel(service_.runner_, request_.cancellation); }

  void OnDone() override {
    stall_.reset();
    self_.reset();
  }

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
    bool is_admitted = false;  // the write counts in unanswered_
    bool is_dry_run = false;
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
      pipeline.AddResult(std::move(result), *this);
    }
  };

  absl::Status Open(const grpc::CallbackServerContext& context) REQUIRES_LOCK(mutex_) {
    KVORUM_ASSIGN_OR_RETURN(request_, ContextOf(*service_.security_, context));
    request_.cancellation = std::make_shared<Cancellation>();
    owner_key_ = NodeRunner::KeyOf(request_.owner());
    KVORUM_ASSIGN_OR_RETURN(results_lease_, service_.budget_.Acquire(request_.owner()));
    KVORUM_ASSIGN_OR_RETURN(writes_lease_, write_budget().Acquire(request_.owner(), {}));
    return absl::OkStatus();
  }

  Budget& write_budget() { return service_.runner_.requests(RequestPool::kWrites); }

  // Returns the amount to charge for the results of all open writes and `more` bytes.
  Amount ResultCharge(size_t more = 0) const REQUIRES_LOCK(mutex_) {
    const size_t bytes = result_bytes_ + open_writes_ * kResultOverheadBytes + more;
    return {.count = 1, .bytes = bytes - bytes % kChargeUnitBytes};
  }

  absl::Status ReserveResults(size_t bytes) REQUIRES_LOCK(mutex_) {
    const Amount wanted = ResultCharge(bytes);
    return wanted == results_lease_.amount() ? absl::OkStatus() : results_lease_.TryResize(wanted);
  }

  absl::Status AdmitWrites(size_t count, size_t bytes_each) REQUIRES_LOCK(mutex_) {
    const Amount wanted{unanswered_.count + count, unanswered_.bytes + count * bytes_each};
    KVORUM_RETURN_IF_ERROR(writes_lease_.TryResize(wanted));
    unanswered_ = wanted;
    return absl::OkStatus();
  }

  absl::Status TakeMessage() EXCLUDES_LOCK(mutex_) {
    const size_t bytes = incoming_.Length();
    KVORUM_ASSIGN_OR_RETURN(v1::WriteRequest message, ParseRequest<v1::WriteRequest>(&incoming_));
    const size_t count = message.writes().size();
    if (count > kMaxWritesPerMessage) {
      return InvalidRequest(fmt::format("a message has {} writes; the limit is {}, split it", count,
                                        kMaxWritesPerMessage));
    }
    const size_t share = MemoryOf(message, bytes) / std::max<size_t>(count, 1);
    bool is_admitted = false;
    {
      MutexLock lock(mutex_);
      // Refusals are results too, so the call must end if there is no space for results.
      KVORUM_RETURN_IF_ERROR(ReserveResults(count * kResultOverheadBytes));
      open_writes_ += count;
      open_bytes_ += count * share;
      is_admitted = AdmitWrites(count, share).ok();
    }
    const TimePoint begin = ReadSteadyTime();
    EventLoop::Turn turn = service_.runner_.ShareTurn();
    std::optional<v1::PipelinedResult> refusal;
    for (v1::PipelinedWrite& write : *message.mutable_writes()) {
      Take(turn, write, refusal, Replier{*this, write.tag(), share, begin, is_admitted});
    }
    return absl::OkStatus();
  }

  // Admits one write of a message that did not fit as a whole. Once one is refused, the rest get a
  // copy of `refusal`, because building an error for each would occupy a gRPC thread for long.
  bool AdmitAlone(Replier& reply, std::optional<v1::PipelinedResult>& refusal)
      EXCLUDES_LOCK(mutex_) {
    if (!refusal.has_value()) {
      MutexLock lock(mutex_);
      const absl::Status status = AdmitWrites(1, reply.request_bytes);
      reply.is_admitted = status.ok();
      if (status.ok()) {
        return true;
      }
      refusal = ToResult(status);
    }
    reply.Add(absl::StatusCode::kResourceExhausted, *refusal);
    return false;
  }

  void Take(EventLoop::Turn& turn, v1::PipelinedWrite& write,
            std::optional<v1::PipelinedResult>& refusal, Replier reply) {
    RequestContext known = request_;
    if (const std::chrono::milliseconds timeout(write.timeout_ms()); timeout.count() > 0) {
      known.deadline = std::min(known.deadline, reply.begin + timeout);
    }
    // A write counts under its unary method, so that write rates do not depend on the transport.
    const auto call = [&](std::string_view method, auto& request) {
      reply.method = method;
      reply.request_class =
          WaitsForBrokers(request) ? RequestClass::kPatient : RequestClass::kWrite;
      reply.is_dry_run = IsDryRun(request);
      if (const absl::Status status = controller::CheckItems(request); !status.ok()) {
        reply(status);
        return;
      }
      if (!reply.is_admitted && !AdmitAlone(reply, refusal)) {
        return;
      }
      EnqueueInTurn(service_.runner_, turn, owner_key_, KindOf<v1::PutEntryRequest>(),
                    Lane::kClient, {service_.observer_, method, reply.request_class, reply.begin},
                    std::move(request), std::move(known), reply);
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

  void AddResult(v1::PipelinedResult result, const Replier& write) EXCLUDES_LOCK(mutex_) {
    size_t bytes = result.ByteSizeLong();
    MutexLock lock(mutex_);
    if (write.is_admitted) {
      unanswered_ = {unanswered_.count - 1, unanswered_.bytes - write.request_bytes};
    }
    // A small dry run can have a large result, which is safe to replace because nothing changed.
    if (write.is_dry_run && bytes >= kChargeUnitBytes) {
      if (const absl::Status status = ReserveResults(bytes); !status.ok()) {
        result = ToResult(status);
        result.set_tag(write.tag);
        bytes = result.ByteSizeLong();
      }
    }
    if (outgoing_.size() == (is_writing_ ? 1U : 0U) ||
        outgoing_.back().bytes + bytes > kResultBytesPerMessage) {
      outgoing_.emplace_back();
    }
    Outgoing& last = outgoing_.back();
    last.message.mutable_results()->Add(std::move(result));
    last.bytes += bytes;
    last.request_bytes += write.request_bytes;
    result_bytes_ += bytes;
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
    result_bytes_ -= oldest.bytes;
    outgoing_.pop_front();
  }

  void UpdateLeases() REQUIRES_LOCK(mutex_) {
    if (writes_lease_.amount() != unanswered_) {
      writes_lease_.Resize(unanswered_);
    }
    if (results_lease_.amount() != ResultCharge()) {
      results_lease_.Resize(ResultCharge());
    }
  }

  // A call with many open writes also pauses if its next message could be refused.
  bool HasSpaceForMessage() REQUIRES_LOCK(mutex_) {
    constexpr auto kWrites = static_cast<size_t>(kMaxWritesPerMessage);
    return open_writes_ < kMaxOpenWrites && open_bytes_ < kMaxOpenBytes &&
           (open_writes_ < kWrites || write_budget().Check(request_.owner(), {kWrites, 1}).ok());
  }

  // Starts any read, write or finish that is possible. gRPC runs no reaction inside these calls, so
  // holding the lock is safe.
  void Continue() REQUIRES_LOCK(mutex_) {
    while (is_broken_ && !outgoing_.empty()) {
      ForgetOldest();
    }
    UpdateLeases();
    if (!is_writing_ && !outgoing_.empty()) {
      is_writing_ = true;
      written_.Clear();
      WriteResponse(outgoing_.front().message, &written_);
      stall_->OnWriteStarted();
      StartWrite(&written_);
    }
    if (is_reading_) {
      return;
    }
    if (!end_.has_value() && !is_broken_) {
      is_reading_ = HasSpaceForMessage();
      if (is_reading_) {
        StartRead(&incoming_);
      }
    } else if (open_writes_ == 0 && !std::exchange(is_finished_, true)) {
      const absl::Status status = is_broken_ ? absl::CancelledError() : *end_;
      results_lease_.Release();
      service_.observer_.OnReply(kPipelineMethod, status.code());
      Finish(ToGrpcStatus(status));
    }
  }

  PipelineServiceImpl& service_;
  std::shared_ptr<Pipeline> self_;
  std::optional<StallWatch::Call> stall_;  // until OnDone
  RequestContext request_;                 // the part that all writes share
  uint64_t owner_key_ = 0;
  TimePoint old_at_ = kNever;
  grpc::ByteBuffer incoming_;        // of the read in flight
  bool waits_for_turn_end_ = false;  // node's loop only

  Mutex mutex_;
  std::deque<Outgoing> outgoing_ GUARDED_BY(mutex_);  // the first may be in flight
  grpc::ByteBuffer written_ GUARDED_BY(mutex_);
  size_t open_writes_ GUARDED_BY(mutex_) = 0;  // accepted, but result not yet sent
  size_t open_bytes_ GUARDED_BY(mutex_) = 0;
  size_t result_bytes_ GUARDED_BY(mutex_) = 0;  // in outgoing_
  Amount unanswered_ GUARDED_BY(mutex_);        // admitted writes without a result
  Budget::Lease writes_lease_ GUARDED_BY(mutex_);
  Budget::Lease results_lease_ GUARDED_BY(mutex_);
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
