#include "client/broker_session.h"

#include <grpcpp/client_context.h>
#include <grpcpp/completion_queue.h>

#include <algorithm>
#include <atomic>
#include <utility>

#include "client/cpp/src/failure.h"
#include "client/random_id.h"
#include "client/retry.h"
#include "kvorum/v1/broker.grpc.pb.h"

namespace kvorum::client {
namespace {

using std::chrono::milliseconds;

constexpr char kMetadataFeature[] = "metadata.version";
constexpr int32_t kHighestKnownLevel = 13;  // whose records this library can apply
constexpr size_t kMaxRejectionBytes = 1024;
constexpr size_t kMaxLogEnds = 10'000;  // in a heartbeat
constexpr milliseconds kRetryPause{100};
constexpr milliseconds kMaxRegisterPause{1000};

}  // namespace

// An open call of HoldSession. With a completion queue and a thread of its own: a callback would
// run on a thread of gRPC, and what it holds may end there. gRPC 1.51 joins that thread when the
// last channel with callbacks goes.
class BrokerSession::Hold {
 public:
  Hold(std::shared_ptr<grpc::Channel> channel, const v1::HoldSessionRequest& request)
      : channel_(std::move(channel)),
        stub_(channel_),
        reader_(stub_.AsyncHoldSession(&context_, request, &queue_)) {
    reader_->Finish(&response_, &status_, this);
    thread_ = std::thread([this] { AwaitEnd(); });
  }
  ~Hold() {
    context_.TryCancel();
    thread_.join();
  }
  Hold(const Hold&) = delete;
  Hold& operator=(const Hold&) = delete;

  const std::shared_ptr<grpc::Channel>& channel() const { return channel_; }
  bool is_over() const { return is_over_; }

 private:
  void AwaitEnd() {
    void* tag = nullptr;
    bool ok = false;
    queue_.Next(&tag, &ok);
    is_over_ = true;
    queue_.Shutdown();
    while (queue_.Next(&tag, &ok)) {
    }
  }

  const std::shared_ptr<grpc::Channel> channel_;
  v1::BrokerService::Stub stub_;
  grpc::ClientContext context_;
  grpc::CompletionQueue queue_;
  v1::HoldSessionResponse response_;
  grpc::Status status_;
  std::unique_ptr<grpc::ClientAsyncResponseReader<v1::HoldSessionResponse>> reader_;
  std::atomic<bool> is_over_ = false;
  std::thread thread_;
};

BrokerSession::BrokerSession(ControllerClient& client, BrokerSessionOptions options,
                             OnRegistered on_registered)
    : client_(client),
      options_(std::move(options)),
      on_registered_(std::move(on_registered)),
      fenced_interval_(options_.fenced_interval) {}

BrokerSession::~BrokerSession() {
  EndThread();
  hold_.reset();
}

void BrokerSession::Start() {
  thread_ = std::thread([this] { Run(); });
}

void BrokerSession::Stop() {
  if (!thread_.joinable()) {
    return;
  }
  EndThread();
  if (HasUntoldRejection()) {
    Acknowledge();
  }
  SayGoodbye();
  hold_.reset();
}

void BrokerSession::EndThread() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void BrokerSession::SetAppliedPosition(const v1::Position& position) {
  NoteApplied(position.offset(), position.generation());
}

void BrokerSession::SetApplied(int64_t offset) { NoteApplied(offset, std::nullopt); }

// REQUIRES: mutex_ held.
int64_t BrokerSession::OffsetToReport() const {
  const bool is_of_this_log =
      !applied_generation_.has_value() || *applied_generation_ == cluster_generation_;
  return is_of_this_log ? applied_offset_ : 0;
}

void BrokerSession::NoteApplied(int64_t offset, std::optional<uint64_t> generation) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (rejected_.has_value() && offset > std::max(applied_offset_, rejected_->offset())) {
      rejected_.reset();
    }
    const int64_t before = OffsetToReport();
    applied_offset_ = offset;
    applied_generation_ = generation;
    // The broker's epoch is the offset of its registration: having applied that is what unfences
    // it, so the news must not wait for the next beat.
    if (status_.epoch >= 0 && before <= status_.epoch && OffsetToReport() > status_.epoch) {
      heartbeat_now_ = true;
    }
  }
  wake_.notify_all();
}

void BrokerSession::SetRejected(int64_t offset, std::string message) {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    message.resize(std::min(message.size(), kMaxRejectionBytes));
    rejected_.emplace();
    rejected_->set_offset(offset);
    rejected_->set_message(std::move(message));
    rejection_told_in_.reset();
  }
  wake_.notify_all();
}

BrokerSessionStatus BrokerSession::status() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return status_;
}

bool BrokerSession::stopping() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return stopping_;
}

bool BrokerSession::HasUntoldRejection() const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return rejected_.has_value() && !rejection_told_in_.has_value() && status_.epoch >= 0;
}

// REQUIRES: mutex_ held.
void BrokerSession::NoteController(const v1::ResponseHeader& header) {
  cluster_generation_ = header.committed().generation();
  // A controller keeps rejections in memory only, so another one has to be told.
  if (rejection_told_in_.has_value() && *rejection_told_in_ != header.leader_epoch()) {
    rejection_told_in_.reset();
  }
}

void BrokerSession::Run() {
  while (!stopping()) {
    if (epoch() < 0 && !Register()) {
      return;
    }
    switch (WaitForWork()) {
      case Work::kStop:
        return;
      case Work::kHeartbeat:
        Heartbeat();
        break;
      case Work::kAcknowledge:
        Acknowledge();
        break;
    }
  }
}

v1::RegisterBrokerRequest BrokerSession::MakeRegistration() const {
  v1::RegisterBrokerRequest request;
  request.set_broker_id(options_.broker_id);
  request.set_incarnation_id(RandomUuidBytes());
  request.mutable_endpoints()->Assign(options_.endpoints.begin(), options_.endpoints.end());
  request.set_rack(options_.rack);
  request.mutable_topics()->Assign(options_.topics.begin(), options_.topics.end());
  request.set_name(options_.name);
  request.set_previous_broker_epoch(status().registration_count == 0 ? options_.previous_epoch : 0);
  request.mutable_features()->Assign(options_.features.begin(), options_.features.end());
  if (!std::ranges::contains(options_.features, kMetadataFeature, &v1::SupportedFeature::name)) {
    v1::SupportedFeature& levels = *request.add_features();
    levels.set_name(kMetadataFeature);
    levels.set_min_level(1);
    levels.set_max_level(kHighestKnownLevel);
  }
  return request;
}

// Until it is registered; false when stopped or refused for good. One incarnation for all attempts,
// so that a registration whose reply was lost is found again.
bool BrokerSession::Register() {
  registration_ = MakeRegistration();
  Backoff backoff(kRetryPause, kMaxRegisterPause, RandomSeed());
  while (!stopping()) {
    const Result<v1::RegisterBrokerResponse> response =
        client_.RegisterBroker(registration_, {options_.call_timeout, ""});
    if (response.ok()) {
      {
        const std::lock_guard<std::mutex> lock(mutex_);
        status_.epoch = response->broker_epoch();
        status_.fenced = true;
        status_.caught_up = false;
        status_.acknowledged_offset = -1;
        status_.last_error.clear();
        ++status_.registration_count;
        rejection_told_in_.reset();  // by the incarnation before, which is forgotten
        NoteController(response->header());
      }
      fenced_interval_ = options_.fenced_interval;
      next_heartbeat_ = Clock::now();
      log_ends_.reset();
      hold_.reset();
      if (on_registered_) {
        on_registered_(response->broker_epoch());
      }
      return true;
    }
    OnCallFailed(response.error());
    // A broker can start before it is authorized.
    if (Classify(response.error()) == Failure::kPermanent && !IsDenial(response.error())) {
      const std::lock_guard<std::mutex> lock(mutex_);
      status_.fatal_error = ToText(response.error());
      return false;
    }
    if (!WaitUnlessStopping(backoff.Next())) {
      return false;
    }
  }
  return false;
}

// When there is something to acknowledge; absent: nothing. REQUIRES: mutex_ held.
std::optional<BrokerSession::Clock::time_point> BrokerSession::AcknowledgeTime() const {
  // While fenced, heartbeats come fast and carry the offset themselves. A lower offset is news,
  // too: a recovered cluster may have lost its last commits.
  const bool news = !status_.fenced && OffsetToReport() != status_.acknowledged_offset;
  const bool rejects = rejected_.has_value() && !rejection_told_in_.has_value();
  return news || rejects ? std::optional(next_acknowledge_) : std::nullopt;
}

BrokerSession::Work BrokerSession::WaitForWork() {
  std::unique_lock<std::mutex> lock(mutex_);
  while (true) {
    const Clock::time_point now = Clock::now();
    if (stopping_) {
      return Work::kStop;
    }
    if (heartbeat_now_ || now >= next_heartbeat_) {
      return Work::kHeartbeat;
    }
    const std::optional<Clock::time_point> acknowledge = AcknowledgeTime();
    if (acknowledge.has_value() && now >= *acknowledge) {
      return Work::kAcknowledge;
    }
    wake_.wait_until(lock, std::min(next_heartbeat_, acknowledge.value_or(next_heartbeat_)));
  }
}

void BrokerSession::AddLogEnds(v1::HeartbeatRequest& request) const {
  if (log_ends_.has_value()) {
    const auto begin = log_ends_->begin() + static_cast<ptrdiff_t>(told_log_ends_);
    const size_t count = std::min(kMaxLogEnds, log_ends_->size() - told_log_ends_);
    request.mutable_log_ends()->Assign(begin, begin + static_cast<ptrdiff_t>(count));
    request.set_log_ends_are_told(told_log_ends_ + count == log_ends_->size());
  }
}

bool BrokerSession::NoteLogEnds(const v1::HeartbeatRequest& request,
                                const v1::HeartbeatResponse& response) {
  if (!response.wants_log_ends()) {
    log_ends_.reset();
    return false;
  }
  if (log_ends_.has_value() && !request.log_ends_are_told()) {
    told_log_ends_ += static_cast<size_t>(request.log_ends_size());
    return true;
  }
  // It begins to ask, or does so anew: another controller, or another broker, has come.
  const bool is_first = !log_ends_.has_value();
  log_ends_.reset();
  told_log_ends_ = 0;
  if (options_.log_ends) {
    log_ends_ = options_.log_ends();
  }
  return is_first && log_ends_.has_value();
}

void BrokerSession::Heartbeat() {
  v1::HeartbeatRequest request;
  request.set_broker_id(options_.broker_id);
  AddLogEnds(request);
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    heartbeat_now_ = false;
    request.set_broker_epoch(status_.epoch);
    request.set_applied_offset(OffsetToReport());
  }
  // From the start of the call: a slow answer must not stretch the distance between beats.
  const Clock::time_point sent = Clock::now();
  const Result<v1::HeartbeatResponse> response =
      client_.Heartbeat(request, {options_.call_timeout, ""});
  if (!response.ok()) {
    OnCallFailed(response.error());
    next_heartbeat_ = Clock::now() + kRetryPause;
    return;
  }
  KeepHold();
  const bool has_more_to_tell = NoteLogEnds(request, *response);
  const std::lock_guard<std::mutex> lock(mutex_);
  heartbeat_now_ = heartbeat_now_ || has_more_to_tell;
  status_.fenced = response->is_fenced();
  status_.caught_up = response->is_caught_up();
  status_.should_shutdown = response->should_shutdown();
  status_.acknowledged_offset = request.applied_offset();
  status_.last_error.clear();
  ++status_.heartbeat_count;
  NoteController(response->header());
  if (status_.fenced) {
    next_heartbeat_ = sent + fenced_interval_;
    fenced_interval_ = std::min(options_.heartbeat_interval, fenced_interval_ * 3 / 2);
  } else {
    next_heartbeat_ = sent + options_.heartbeat_interval;
    fenced_interval_ = options_.fenced_interval;
  }
}

// After a heartbeat was answered, on the connection that it took, unless a call is open there. One
// that ended is made again with the next heartbeat.
void BrokerSession::KeepHold() {
  const std::shared_ptr<Endpoints>& endpoints = client_.endpoints();
  std::shared_ptr<grpc::Channel> channel =
      endpoints->Connect(endpoints->Preferred(), Clock::now() + options_.call_timeout);
  const bool is_held = hold_ != nullptr && !hold_->is_over() && hold_->channel() == channel;
  if (is_held || channel == nullptr) {
    return;
  }
  v1::HoldSessionRequest request;
  request.set_broker_id(options_.broker_id);
  request.set_broker_epoch(epoch());
  request.set_early_fencing(options_.early_fencing);
  hold_ = std::make_unique<Hold>(std::move(channel), request);  // begins before the old one ends
}

void BrokerSession::Acknowledge() {
  v1::AcknowledgeMetadataRequest request;
  request.set_broker_id(options_.broker_id);
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    request.set_broker_epoch(status_.epoch);
    request.set_applied_offset(OffsetToReport());
    if (rejected_.has_value()) {
      *request.mutable_rejected() = *rejected_;
    }
  }
  const Result<v1::AcknowledgeMetadataResponse> response =
      client_.AcknowledgeMetadata(request, {options_.call_timeout, ""});
  next_acknowledge_ = Clock::now() + options_.acknowledge_interval;
  if (!response.ok()) {
    OnCallFailed(response.error());
    return;
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.acknowledged_offset = request.applied_offset();
  status_.last_error.clear();
  ++status_.acknowledge_count;
  NoteController(response->header());
  // Another one may have come up meanwhile.
  if (request.has_rejected() && rejected_.has_value() &&
      rejected_->offset() == request.rejected().offset()) {
    rejection_told_in_ = response->header().leader_epoch();
  }
}

// After the thread has ended. Until the controller says that the broker may go, or time is up.
void BrokerSession::SayGoodbye() {
  v1::HeartbeatRequest request;
  request.set_broker_id(options_.broker_id);
  request.set_want_shutdown(true);
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    if (status_.epoch < 0) {
      return;
    }
    request.set_broker_epoch(status_.epoch);
    request.set_applied_offset(OffsetToReport());
  }
  const Clock::time_point deadline = Clock::now() + options_.shutdown_timeout;
  while (true) {
    const milliseconds left = std::chrono::duration_cast<milliseconds>(deadline - Clock::now());
    if (left <= milliseconds(0)) {
      return;
    }
    const Result<v1::HeartbeatResponse> response = client_.Heartbeat(request, {left, ""});
    if (!response.ok()) {
      OnCallFailed(response.error());
      return;
    }
    if (response->should_shutdown()) {
      const std::lock_guard<std::mutex> lock(mutex_);
      status_.fenced = true;
      status_.should_shutdown = true;
      return;
    }
    std::unique_lock<std::mutex> lock(mutex_);
    wake_.wait_for(lock, std::min(left, options_.fenced_interval));
  }
}

void BrokerSession::OnCallFailed(const CallError& error) {
  const std::lock_guard<std::mutex> lock(mutex_);
  status_.last_error = ToText(error);
  if (Classify(error) == Failure::kOutdated) {
    status_.epoch = -1;
    status_.fenced = true;
    status_.caught_up = false;
  }
}

// False when stopping.
bool BrokerSession::WaitUnlessStopping(milliseconds time) {
  std::unique_lock<std::mutex> lock(mutex_);
  return !wake_.wait_for(lock, time, [this] { return stopping_; });
}

}  // namespace kvorum::client
