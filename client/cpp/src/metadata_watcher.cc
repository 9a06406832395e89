#include "client/metadata_watcher.h"

#include <fmt/format.h>
#include <grpcpp/completion_queue.h>

#include <algorithm>
#include <utility>

#include "client/cpp/src/failure.h"
#include "client/cpp/src/outage_log.h"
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
      assembler_(listener, options_.resume_from, options_.resume_filter_id) {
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
  while (!stopping()) {
    const StreamEnd end = RunStream(endpoint);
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

MetadataWatcher::StreamEnd MetadataWatcher::RunStream(const std::string& endpoint) {
  StreamEnd end;
  const std::shared_ptr<grpc::Channel> channel =
      endpoints_->configured().size() > 1
          ? endpoints_->ConnectInTurn(endpoint, TimePoint::max())
          : endpoints_->Connect(endpoint, TimePoint::Steady::now() + kOnlyEndpointConnectSlice);
  if (channel == nullptr) {
    end.reason = endpoints_->NotConnected(endpoint).message;
    return end;
  }
  Stream stream(endpoints_->call_timer(), channel, MakeRequest());
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (stopping_) {
      return end;
    }
    open_context_ = &stream.context();
    status_.endpoint = endpoint;
    ++status_.stream_count;
  }
  end = ReadStream(stream, endpoint);
  const std::lock_guard<std::mutex> lock(mutex_);
  open_context_ = nullptr;
  return end;
}

MetadataWatcher::StreamEnd MetadataWatcher::ReadStream(Stream& stream,
                                                       const std::string& endpoint) {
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
      const StreamAssembler::Verdict verdict = assembler_.OnUpdate(update);
      if (verdict != StreamAssembler::Verdict::kGoOn) {
        end.reason = assembler_.problem();
        end.go_to = GoAwayTarget();
        end.fatal = verdict == StreamAssembler::Verdict::kRefused;
        end.forget_position = verdict == StreamAssembler::Verdict::kResync;
        return end;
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
  const bool is_tolerated = IsDenial(error) && MakeRequest().has_broker_id();
  if (failure == Failure::kPermanent && !is_tolerated) {
    end.fatal = true;
    end.refusal = error;
  }
  end.forget_position = failure == Failure::kOutdated;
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
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.last_error = end.reason;
  if (end.fatal && !stopping_) {
    status_.fatal_error = end.reason;
    status_.refusal = end.refusal;
  }
}

v1::SubscribeRequest MetadataWatcher::MakeRequest() const {
  v1::SubscribeRequest request;
  request.set_cluster_id(options_.cluster_id);
  request.set_subscriber_id(options_.subscriber_id);
  if (assembler_.position().has_value()) {
    *request.mutable_resume_from() = *assembler_.position();
    request.set_resume_filter_id(assembler_.filter_id());
  }
  *request.mutable_filter() = options_.filter;
  request.set_source(options_.source);
  const std::lock_guard<std::mutex> lock(mutex_);
  if (broker_id_.has_value()) {
    request.set_broker_id(*broker_id_);
    request.set_broker_epoch(broker_epoch_);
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
