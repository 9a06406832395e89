#include "client/metadata_watcher.h"

#include <fmt/format.h>
#include <grpcpp/completion_queue.h>

#include <algorithm>
#include <utility>

#include "client/cpp/src/failure.h"
#include "client/cpp/src/outage_log.h"
#include "client/cpp/src/stream_start.h"
#include "client/retry.h"
#include "client/shown_text.h"
#include "kvorum/v1/stream.grpc.pb.h"

namespace kvorum::client {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kInitialPause{10};
constexpr milliseconds kMaxPause{500};
constexpr milliseconds kOnlyEndpointConnectSlice{1000};
constexpr int kSilentBookmarkIntervals = 3;

// Returns the error of a watcher that needs a snapshot, but may take only changes.
CallError LostChangesError(v1::Reset::Reason reason, const std::string& cause) {
  const std::string message =
      PlainText(fmt::format("cannot watch from this position; list again ({})", cause));
  CallError error = LocalError(grpc::StatusCode::OUT_OF_RANGE, message);
  error.reason = v1::POSITION_OUT_OF_RANGE;
  if (reason == v1::Reset::REASON_DIVERGED) {
    error.reason = v1::POSITION_DISCARDED;
  } else if (reason == v1::Reset::REASON_GENERATION) {
    error = LocalError(grpc::StatusCode::FAILED_PRECONDITION, message);
    error.reason = v1::GENERATION_MISMATCH;
  }
  error.retry = RetryAdvice::kReadAgainFirst;
  return error;
}

// Returns the error that `update` causes for a watcher that takes only changes, if any.
std::optional<CallError> FindLostChanges(const v1::MetadataUpdate& update) {
  if (update.has_snapshot_chunk() || update.has_snapshot_end()) {
    return LostChangesError(v1::Reset::REASON_UNSPECIFIED, "the controller sent a snapshot");
  }
  if (!update.has_reset()) {
    return std::nullopt;
  }
  return LostChangesError(update.reset().reason(), update.reset().message());
}

}  // namespace

// One open Subscribe call on a completion queue of its own, so that no thread of gRPC's shared pool
// is involved. Watcher thread only; the context may be cancelled by another thread.
class MetadataWatcher::Stream {
 public:
  enum class ReadResult { kMessage, kEnded, kTimedOut };

  Stream(CallTimer& timer, const std::shared_ptr<grpc::Channel>& channel,
         const v1::SubscribeRequest& request)
      : timer_(timer),
        channel_(channel),
        stub_(channel),
        reader_(stub_.PrepareAsyncSubscribe(&context_, request, &queue_)) {
    reader_->StartCall(this);
  }

  ~Stream() {
    context_.TryCancel();
    queue_.Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
    }
  }

  grpc::ClientContext& context() { return context_; }
  const std::shared_ptr<grpc::Channel>& channel() const { return channel_; }
  // Of the last Read that returned kMessage.
  v1::SubscribeResponse& message() { return message_; }

  // After kEnded or kTimedOut no further Read is allowed.
  ReadResult Read(milliseconds timeout) {
    const CallTimer::Limit limit(timer_, context_, TimePoint::Steady::now() + timeout);
    bool ok = started_ || Await();
    started_ = true;
    if (ok) {
      reader_->Read(&message_, this);
      ok = Await();
    }
    if (ok) {
      return ReadResult::kMessage;
    }
    return limit.is_over() ? ReadResult::kTimedOut : ReadResult::kEnded;
  }

  // REQUIRES: Read returned kEnded.
  grpc::Status Finish() {
    grpc::Status status;
    reader_->Finish(&status, this);
    Await();
    return status;
  }

 private:
  // For the one operation that is under way; false: the call is over.
  bool Await() {
    void* tag = nullptr;
    bool ok = false;
    return queue_.Next(&tag, &ok) && ok;
  }

  CallTimer& timer_;
  const std::shared_ptr<grpc::Channel> channel_;
  grpc::ClientContext context_;
  grpc::CompletionQueue queue_;
  v1::MetadataStreamService::Stub stub_;
  v1::SubscribeResponse message_;
  std::unique_ptr<grpc::ClientAsyncReader<v1::SubscribeResponse>> reader_;
  bool started_ = false;
};

MetadataWatcher::MetadataWatcher(std::shared_ptr<Endpoints> endpoints,
                                 MetadataWatcherOptions options, MetadataListener& listener)
    : endpoints_(std::move(endpoints)),
      options_(std::move(options)),
      assembler_(listener, options_.resume_from, options_.resume_filter_id),
      resumes_any_filter_(options_.changes_only) {
  status_.position = options_.resume_from;
}

MetadataWatcher::~MetadataWatcher() { Stop(); }

void MetadataWatcher::Start() {
  thread_ = std::thread([this] { Run(); });
}

void MetadataWatcher::Stop() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stopping_ = true;
    if (open_context_ != nullptr) {
      open_context_->TryCancel();
    }
  }
  wake_.notify_all();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void MetadataWatcher::SetBroker(int32_t broker_id, int64_t broker_epoch) {
  const std::lock_guard<std::mutex> lock(mutex_);
  broker_id_ = broker_id;
  broker_epoch_ = broker_epoch;
}

WatcherStatus MetadataWatcher::status() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return status_;
}

bool MetadataWatcher::stopping() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return stopping_;
}

void MetadataWatcher::Run() {
  Backoff backoff(kInitialPause, kMaxPause, RandomSeed());
  // Subscribers spread over the controllers: any of them serves, and the leader has other work.
  size_t turn = RandomSeed() % std::max<size_t>(endpoints_->configured().size(), 1);
  const auto next = [this, &turn] {
    const std::vector<std::string> all = endpoints_->Candidates();
    return all.empty() ? std::string() : all[turn++ % all.size()];
  };
  std::string endpoint = options_.first_endpoint.empty() ? next() : options_.first_endpoint;
  OutageLog outage(options_.on_warning, "follow the metadata");
  StreamStart start;
  while (!stopping()) {
    const bool needs_leader =
        start.NeedsLeader(endpoint, endpoints_->Candidates(), TimePoint::Steady::now());
    const StreamEnd end = RunStream(endpoint, needs_leader);
    if (assembler_.position().has_value()) {
      start.Reset();
    }
    OnStreamEnd(end);
    if (end.fatal || stopping()) {
      return;
    }
    if (end.made_progress) {
      backoff.Reset();
      outage.OnSuccess();
    }
    outage.OnFailure(end.reason);
    endpoint = end.go_to.empty() ? next() : end.go_to;
    WaitToRetry(backoff.Next());
  }
}

MetadataWatcher::StreamEnd MetadataWatcher::RunStream(const std::string& endpoint,
                                                      bool needs_leader) {
  StreamEnd end;
  const std::shared_ptr<grpc::Channel> channel =
      endpoints_->configured().size() > 1
          ? endpoints_->ConnectInTurn(endpoint, TimePoint::max())
          : endpoints_->Connect(endpoint, TimePoint::Steady::now() + kOnlyEndpointConnectSlice);
  if (channel == nullptr) {
    end.reason = endpoints_->NotConnected(endpoint).message;
    return end;
  }
  const v1::SubscribeRequest request = MakeRequest(needs_leader);
  Stream stream(endpoints_->call_timer(), channel, request);
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (stopping_) {
      return end;
    }
    open_context_ = &stream.context();
    status_.endpoint = endpoint;
    ++status_.stream_count;
  }
  end = ReadStream(stream, endpoint, /*is_unconfirmed=*/request.has_start() && !needs_leader);
  const std::lock_guard<std::mutex> lock(mutex_);
  open_context_ = nullptr;
  return end;
}

MetadataWatcher::StreamEnd MetadataWatcher::ReadStream(Stream& stream, const std::string& endpoint,
                                                       bool is_unconfirmed) {
  StreamEnd end;
  assembler_.OnStreamStart();
  milliseconds silence = options_.hello_timeout;
  bool has_bookmark = false;
  while (true) {
    const Stream::ReadResult result = stream.Read(silence);
    if (result == Stream::ReadResult::kTimedOut) {
      endpoints_->channels().OnSilence(stream.channel(), TimePoint::Steady::now() - silence);
      end.reason = fmt::format("stream was silent for {} ms", silence.count());
      return end;
    }
    if (result == Stream::ReadResult::kEnded) {
      const bool made_progress = end.made_progress;
      const grpc::Status status = stream.Finish();
      end = EndOf(status, endpoint);
      end.made_progress = made_progress;
      if (status.ok() && made_progress) {
        end.go_to = endpoint;  // it was old, no more; what was kept for its filter is there still
      }
      return end;
    }
    endpoints_->served().Add(v1::SubscribeRequest::descriptor());
    for (v1::MetadataUpdate& update : *stream.message().mutable_updates()) {
      has_bookmark = has_bookmark || update.has_bookmark();
      if (update.has_go_away() && !has_bookmark) {
        end.made_progress = false;  // the controller is stale, and the others may be too
      }
      if (update.has_snapshot_end()) {
        NoteStart(endpoint, std::exchange(is_unconfirmed, false));
      }
      if (std::optional<StreamEnd> ended = TakeUpdate(update)) {
        ended->made_progress = end.made_progress;
        return *std::move(ended);
      }
    }
    endpoints_->OnAnswer(endpoint, assembler_.hello().node_id());
    end.made_progress = end.made_progress || assembler_.live();
    silence = std::max(options_.min_silence,
                       milliseconds(int64_t{assembler_.hello().bookmark_interval_ms()} *
                                    kSilentBookmarkIntervals));
    PublishProgress(/*is_open=*/true);
  }
}

// Passes `update` to the listener. Returns how the stream ends, if it does.
std::optional<MetadataWatcher::StreamEnd> MetadataWatcher::TakeUpdate(v1::MetadataUpdate& update) {
  using Verdict = StreamAssembler::Verdict;
  std::optional<CallError> lost = options_.changes_only ? FindLostChanges(update) : std::nullopt;
  // Noted first, so that a watch that the listener starts does not begin before this update.
  endpoints_->seen().Note(update.has_commit() ? update.commit().to()
                                              : update.snapshot_end().position());
  const Verdict verdict = lost.has_value() ? Verdict::kRefused : assembler_.OnUpdate(update);
  if (verdict == Verdict::kGoOn) {
    if (resumes_any_filter_ && assembler_.live()) {
      assembler_.AdoptFilter();
      resumes_any_filter_ = false;
    }
    return std::nullopt;
  }
  if (options_.changes_only && verdict == Verdict::kResync) {
    lost = LostChangesError(v1::Reset::REASON_UNSPECIFIED, assembler_.problem());
  }
  StreamEnd end;
  end.reason = lost.has_value() ? ToText(*lost) : assembler_.problem();
  end.go_to = GoAwayTarget();
  end.fatal = lost.has_value() || verdict == Verdict::kRefused;
  end.forget_position = !end.fatal && verdict == Verdict::kResync;
  end.refusal = std::move(lost);
  return end;
}

void MetadataWatcher::NoteStart(const std::string& endpoint, bool is_unconfirmed) {
  if (is_unconfirmed && options_.on_warning) {
    options_.on_warning(PlainText(fmt::format(
        "no leader confirmed the start of the stream, so it begins with the state of {}, which may "
        "be behind",
        endpoint)));
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.began_unconfirmed = is_unconfirmed;
}

// Empty: anywhere, or the stream ended for another reason. The hint is where the leader is, and
// names no node; the stream did.
std::string MetadataWatcher::GoAwayTarget() const {
  const int32_t leader = assembler_.leader_id();
  return endpoints_->Locate(leader == assembler_.hello().node_id() ? -1 : leader,
                            assembler_.go_away_hint());
}

MetadataWatcher::StreamEnd MetadataWatcher::EndOf(const grpc::Status& status,
                                                  const std::string& endpoint) const {
  StreamEnd end;
  if (status.ok()) {
    end.reason = "server closed the stream";
    return end;
  }
  const CallError error = endpoints_->served().Parse(v1::SubscribeRequest::descriptor(), status);
  end.reason = ToText(error);
  if (error.from_server()) {
    endpoints_->OnAnswer(endpoint, error.node_id);
  }
  const Failure failure = Classify(error);
  // One wrong ACL must not stop all brokers.
  const bool is_tolerated = IsDenial(error) && is_broker();
  const bool has_lost_changes = failure == Failure::kOutdated && options_.changes_only;
  if ((failure == Failure::kPermanent && !is_tolerated) || has_lost_changes) {
    end.fatal = true;
    end.refusal = error;
  }
  end.forget_position = failure == Failure::kOutdated && !end.fatal;
  if (error.reason == v1::NOT_CONTROLLER) {
    end.go_to = endpoints_->Locate(error.leader_id, error.leader_endpoint);
  }
  return end;
}

void MetadataWatcher::OnStreamEnd(const StreamEnd& end) {
  if (end.forget_position) {
    assembler_.ForgetPosition();
  }
  PublishProgress(/*is_open=*/false);
  if (end.fatal && options_.on_warning) {
    options_.on_warning(PlainText("the metadata stream has stopped permanently: " + end.reason));
  }
  std::unique_lock<std::mutex> lock(mutex_);
  status_.last_error = end.reason;
  if (end.fatal && !stopping_) {
    status_.fatal_error = end.reason;
    status_.refusal = end.refusal;
    lock.unlock();
    if (end.refusal.has_value() && options_.on_refusal) {
      options_.on_refusal(*end.refusal);
    }
  }
}

bool MetadataWatcher::is_broker() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return broker_id_.has_value();
}

v1::SubscribeRequest MetadataWatcher::MakeRequest(bool needs_leader) const {
  v1::SubscribeRequest request;
  request.set_cluster_id(options_.cluster_id);
  request.set_subscriber_id(options_.subscriber_id);
  if (assembler_.position().has_value()) {
    *request.mutable_resume_from() = *assembler_.position();
    request.set_resume_filter_id(assembler_.filter_id());
    request.set_resume_any_filter(resumes_any_filter_);
  }
  *request.mutable_filter() = options_.filter;
  request.set_source(options_.source);
  request.set_skip_empty_commits(options_.skips_empty_commits);
  const std::optional<v1::Position> seen = endpoints_->seen().Get();
  const std::lock_guard<std::mutex> lock(mutex_);
  if (broker_id_.has_value()) {
    request.set_broker_id(*broker_id_);
    request.set_broker_epoch(broker_epoch_);
  } else if (!request.has_resume_from()) {
    v1::ReadOptions& start = *request.mutable_start();
    start.set_consistency(needs_leader ? v1::CONSISTENCY_LINEARIZABLE : v1::CONSISTENCY_LOCAL);
    if (seen.has_value()) {
      *start.mutable_min_position() = *seen;
    }
  }
  return request;
}

void MetadataWatcher::PublishProgress(bool is_open) {
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.is_open = is_open;
  status_.live = is_open && assembler_.live();
  status_.node_id = assembler_.hello().node_id();
  status_.position = assembler_.position();
  status_.filter_id = assembler_.filter_id();
  status_.counters = assembler_.counters();
}

void MetadataWatcher::WaitToRetry(milliseconds pause) {
  std::unique_lock<std::mutex> lock(mutex_);
  wake_.wait_for(lock, pause, [this] { return stopping_; });
}

}  // namespace kvorum::client
