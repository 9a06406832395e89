#include "server/faults/call_interceptors.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/status.h"
#include "kvorum/v1/raft.pb.h"
#include "kvorum/v1/topic.pb.h"
#include "server/base/errors.h"
#include "server/faults/stream_interceptor.h"
#include "server/rpc/transport/status_codec.h"

namespace kvorum::faults {
namespace {

// Intercepts any client call, and can delay or drop its responses.
class AnswerTap : public Interceptor {
 public:
  AnswerTap(FaultState& stage, int32_t node) : state_(stage), node_(node) {}

  Reply OnResponse(std::string response) final {
    MutexLock lock(state_.mutex);
    bool is_lost = state_.LoseAnswer();
    OnAnswer(response, is_lost);
    return is_lost ? Reply{.end = BrokenConnection()}
                   : Reply{.delay = state_.DelayAt(node_), .message = std::move(response)};
  }

 protected:
  // Lets a subclass change the response and whether it is dropped.
  virtual void OnAnswer(std::string&, bool&) REQUIRES_LOCK(state_.mutex) {}

  FaultState& state_;

 private:
  const int32_t node_;
};

class RegisterTap final : public AnswerTap {
 public:
  RegisterTap(FaultState& stage, int32_t node, const CallFacts& call)
      : AnswerTap(stage, node), connection_(call.connection) {}

  std::optional<Reply> OnRequest(std::string& bytes) override {
    v1::RegisterBrokerRequest request;
    if (!request.ParseFromString(bytes) || request.options().validate_only()) {
      return std::nullopt;
    }
    MutexLock lock(state_.mutex);
    check_ = state_.Watch(request.broker_id());
    if (check_ != nullptr && check_->IsOfSuccessor(request, connection_)) {
      check_ = state_.WatchAnew(request.broker_id(), /*is_announced=*/false);
    }
    if (check_ != nullptr) {
      check_->OnCall(connection_);
      check_->OnRegister(request);
    }
    return std::nullopt;
  }

  void OnEnd(const std::optional<grpc::Status>& status) override {
    if (check_ != nullptr && status.has_value() && !status->ok()) {
      const client::CallError error = client::ParseStatus(*status);
      MutexLock lock(state_.mutex);
      check_->OnRegistrationRefused(error.reason, error.message);
    }
  }

 private:
  void OnAnswer(std::string& bytes, bool& is_lost) override REQUIRES_LOCK(state_.mutex) {
    v1::RegisterBrokerResponse response;
    if (check_ == nullptr || !response.ParseFromString(bytes)) {
      return;
    }
    if (!check_->epoch().has_value()) {
      // A process registers only once, so a step would rarely coincide with the registration.
      is_lost = state_.settings.kinds.contains(Kind::kLostAnswers);
      const auto is_running = [](const auto& broker) { return broker.second->is_running(); };
      state_.must_rewind |= std::none_of(state_.brokers.begin(), state_.brokers.end(), is_running);
    }
    check_->OnRegistered(response.broker_epoch(), is_lost);
  }

  const std::string connection_;
  std::shared_ptr<BrokerCheck> check_;
};

// Intercepts a call that carries a broker epoch.
template <typename Request>
class EpochTap : public AnswerTap {
 public:
  EpochTap(FaultState& stage, int32_t node, CallFacts call)
      : AnswerTap(stage, node), call_(std::move(call)) {}

  std::optional<Reply> OnRequest(std::string& bytes) final {
    if (check_ != nullptr || !request_.ParseFromString(bytes)) {
      return std::nullopt;
    }
    MutexLock lock(state_.mutex);
    if (std::shared_ptr<BrokerCheck> check = state_.Watch(request_.broker_id())) {
      check->OnCall(call_.connection);
      if (check->IsCurrent(request_.broker_epoch())) {
        check_ = std::move(check);
        if (!OnAsked(bytes)) {
          return Reply{.end = BrokenConnection()};
        }
      }
    }
    return state_.IsUnderWay(Kind::kCutOff) ? std::optional(Reply{.end = BrokenConnection()})
                                            : std::nullopt;
  }

  void OnEnd(const std::optional<grpc::Status>& status) final {
    if (check_ == nullptr) {
      return;
    }
    const v1::ErrorReason reason = ReasonOf(status.value_or(grpc::Status::OK));
    MutexLock lock(state_.mutex);
    if (reason == v1::STALE_BROKER_EPOCH || reason == v1::BROKER_ID_NOT_REGISTERED) {
      check_->OnRegistrationGone(request_.broker_epoch());
    }
    OnOver();
  }

 protected:
  // Both are called with FaultState::mutex held and `check_` set. OnAsked may change the request's
  // bytes, and returns false to fail the call.
  virtual bool OnAsked(std::string& bytes) = 0;
  virtual void OnOver() {}

  const CallFacts call_;
  Request request_;
  std::shared_ptr<BrokerCheck> check_;  // null if the call is not checked
};

class HeartbeatTap final : public EpochTap<v1::HeartbeatRequest> {
  using EpochTap::EpochTap;

  bool OnAsked(std::string& bytes) override {
    const bool owed_log_ends = check_->owes_log_ends();
    check_->OnHeartbeat(request_);
    if (owed_log_ends) {  // the controller has not asked for them
      request_.clear_log_ends();
      request_.clear_log_ends_are_told();
      bytes = request_.SerializeAsString();
    }
    return true;
  }

  void OnAnswer(std::string& bytes, bool& is_lost) override {
    v1::HeartbeatResponse response;
    if (check_ == nullptr || is_lost || !response.ParseFromString(bytes)) {
      return;
    }
    // A broker that leads no partition may exit at once, which would not test whether it can wait.
    // It therefore first gets the response for a broker that still leads.
    if (response.should_shutdown() && check_->is_serving() && !check_->was_asked_to_stay() &&
        !request_.want_fence()) {
      response.set_should_shutdown(false);
      response.set_is_fenced(false);
      response.set_in_controlled_shutdown(true);
      bytes = response.SerializeAsString();
    }
    if (check_->owes_log_ends()) {
      response.set_is_fenced(true);
      response.set_wants_log_ends(true);
      bytes = response.SerializeAsString();
    }
    check_->OnHeartbeatAnswered(response);
  }
};

class AcknowledgeTap final : public EpochTap<v1::AcknowledgeMetadataRequest> {
  using EpochTap::EpochTap;

  bool OnAsked(std::string& /*bytes*/) override {
    check_->OnAcknowledge(request_);
    return true;
  }

  void OnAnswer(std::string& bytes, bool& /*is_lost*/) override {
    v1::AcknowledgeMetadataResponse response;
    if (check_ != nullptr && request_.has_rejected() && response.ParseFromString(bytes)) {
      check_->OnRejectionAnswered(response.header().leader_epoch());
    }
  }
};

class AlterPartitionTap final : public EpochTap<v1::AlterPartitionRequest> {
  using EpochTap::EpochTap;

  bool OnAsked(std::string& /*bytes*/) override { return check_->isr().OnProposed(request_); }

  void OnAnswer(std::string& bytes, bool& /*is_lost*/) override {
    v1::AlterPartitionResponse response;
    if (check_ != nullptr && response.ParseFromString(bytes) &&
        std::ranges::any_of(response.results(),
                            [](const auto& result) { return result.status().code() == 0; })) {
      check_->isr().OnChanged();
    }
  }
};

class HoldTap final : public EpochTap<v1::HoldSessionRequest> {
  using EpochTap::EpochTap;

  bool OnAsked(std::string& /*bytes*/) override {
    check_->OnHold(call_.has_deadline);
    return true;
  }
  void OnOver() override { check_->OnHoldEnded(); }
};

// Serves TroubleService.CheckBroker.
class CheckTap final : public Interceptor {
 public:
  explicit CheckTap(FaultState& stage) : state_(stage) {}

  bool is_local() const override { return true; }

  std::optional<Reply> OnRequest(std::string& bytes) override {
    const absl::StatusOr<dev::v1::CheckBrokerResponse> response = Answer(bytes);
    return response.ok() ? Reply{.message = response->SerializeAsString(), .end = grpc::Status::OK}
                         : Reply{.end = rpc::ToGrpcStatus(response.status())};
  }

 private:
  using Request = dev::v1::CheckBrokerRequest;

  static void Notify(BrokerCheck& check, Request::Notice notice) {
    switch (notice) {
      case Request::NOTICE_STOPPING:
        return check.HoldSteps();
      case Request::NOTICE_ENDED:
        check.ReleaseSteps();
        return check.OnProcessEnded("ended");
      case Request::NOTICE_UNKNOWN_RECORD:
        return check.SendUnknownRecords();
      case Request::NOTICE_ASK_LOG_ENDS:
        return check.AskForLogEnds();
      case Request::NOTICE_BLOCK_ISR_CHANGES:
      case Request::NOTICE_ALLOW_ISR_CHANGES:
        return check.isr().BlockChanges(notice == Request::NOTICE_BLOCK_ISR_CHANGES);
      default:
        return;
    }
  }

  absl::StatusOr<dev::v1::CheckBrokerResponse> Answer(const std::string& bytes) {
    Request request;
    if (!request.ParseFromString(bytes) || request.broker_id() < 0 ||
        !Request::Notice_IsValid(request.notice())) {
      return InvalidRequest("CheckBroker needs a broker_id of 0 or more, and a known notice");
    }
    const int32_t id = request.broker_id();
    MutexLock lock(state_.mutex);
    if (request.notice() == Request::NOTICE_STARTING) {
      state_.WatchAnew(id, /*is_announced=*/true);
    } else if (request.notice() == Request::NOTICE_RESTARTING && state_.brokers.contains(id)) {
      const std::shared_ptr<BrokerCheck> previous = state_.brokers.at(id);
      state_.WatchAnew(id, /*is_announced=*/true)->Succeed(*previous);
    }
    if (!state_.brokers.contains(id)) {
      return state_.brokers.size() < FaultState::kMaxBrokers
                 ? MakeError(v1::BROKER_ID_NOT_REGISTERED,
                             fmt::format("broker {} has not called this cluster; start it", id))
                 : MakeError(v1::LIMIT_EXCEEDED,
                             fmt::format("broker {} is not among the {} that can be watched", id,
                                         FaultState::kMaxBrokers));
    }
    BrokerCheck& check = *state_.brokers.at(id);
    Notify(check, request.notice());
    dev::v1::CheckBrokerResponse response = check.Report(state_.settings.kinds);
    response.set_broker_id(id);
    response.set_seed(state_.settings.seed);
    response.set_is_calm(response.is_calm() && !state_.step.has_value());
    return response;
  }

  FaultState& state_;
};

// Intercepts a RaftService call, and fails it while its sender is isolated.
class RaftTap final : public Interceptor {
 public:
  explicit RaftTap(FaultState& stage) : state_(stage) {}

  std::optional<Reply> OnRequest(std::string& bytes) override {
    // Every request has its header in field 1, and ReadBarrierRequest has no other field.
    if (v1::ReadBarrierRequest request; request.ParseFromString(bytes) && request.has_header()) {
      sender_ = request.header().sender().node_id();
    }
    return IsCutOff() ? std::optional(Reply{.end = BrokenConnection()}) : std::nullopt;
  }

  Reply OnResponse(std::string response) override {
    return IsCutOff() ? Reply{.end = BrokenConnection()} : Reply{.message = std::move(response)};
  }

 private:
  bool IsCutOff() {
    MutexLock lock(state_.mutex);
    return sender_ > 0 && sender_ == state_.cut_off_node;
  }

  FaultState& state_;
  int32_t sender_ = 0;
};

}  // namespace

std::unique_ptr<Interceptor> MakeClientTap(FaultState& stage, int32_t node, const CallFacts& call) {
  if (call.method == "/kvorum.v1.MetadataStreamService/Subscribe") {
    return std::make_unique<StreamInterceptor>(stage, node);
  }
  if (call.method == "/kvorum.v1.BrokerService/RegisterBroker") {
    return std::make_unique<RegisterTap>(stage, node, call);
  }
  if (call.method == "/kvorum.v1.BrokerService/Heartbeat") {
    return std::make_unique<HeartbeatTap>(stage, node, call);
  }
  if (call.method == "/kvorum.v1.BrokerService/AcknowledgeMetadata") {
    return std::make_unique<AcknowledgeTap>(stage, node, call);
  }
  if (call.method == "/kvorum.v1.BrokerService/HoldSession") {
    return std::make_unique<HoldTap>(stage, node, call);
  }
  if (call.method == "/kvorum.v1.TopicService/AlterPartition") {
    return std::make_unique<AlterPartitionTap>(stage, node, call);
  }
  if (call.method == "/kvorum.dev.v1.TroubleService/CheckBroker") {
    return std::make_unique<CheckTap>(stage);
  }
  // Reflection and health serve the tester's tools, which are not under test.
  return call.method.starts_with("/grpc.") ? std::make_unique<Interceptor>()
                                           : std::make_unique<AnswerTap>(stage, node);
}

std::unique_ptr<Interceptor> MakePeerTap(FaultState& stage, const CallFacts& call) {
  return call.method.starts_with("/kvorum.v1.RaftService/") ? std::make_unique<RaftTap>(stage)
                                                            : std::make_unique<Interceptor>();
}

}  // namespace kvorum::faults
