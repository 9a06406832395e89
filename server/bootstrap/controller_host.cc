#include "server/bootstrap/controller_host.h"

#include <algorithm>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/initialize_request.h"
#include "server/bootstrap/restore.h"
#include "server/commands/tenants/tenant_credentials.h"
#include "server/config/listeners.h"
#include "server/config/safe_defaults.h"
#include "server/security/access_policy.h"

namespace kvorum {
namespace {

absl::Status ListenersAreClosing() {
  return MakeError(ErrorReason::VOTER_UNREACHABLE,
                   "this controller is closing its listeners; send the request again");
}

}  // namespace

ControllerHost::ControllerHost(ServerConfig config, std::shared_ptr<rpc::Security> security,
                               std::function<void()> wake)
    : config_(std::move(config)),
      security_(std::move(security)),
      wake_(std::move(wake)),
      survey_(config_, security_, AccessPolicyOf(config_.security, listeners_.refusals())) {}

void ControllerHost::SetSource(std::shared_ptr<FirstStateSource> source) {
  source_ = std::move(source);
  member_ = nullptr;
  const MutexLock lock(mutex_);
  takes_requests_ = true;
}

absl::Status ControllerHost::Listen(const ServerConfig& config) {
  KVORUM_RETURN_IF_ERROR(listeners_.Start(config, [this](int fd) { survey_.Adopt(fd); }));
  if (source_->surveys_brokers()) {
    // Before a take-over, KRaft may still have the port.
    survey_.Begin(*MetadataImage::Empty()).IgnoreError();
  }
  return absl::OkStatus();
}

void ControllerHost::StopListening() {
  RejectRequests();
  listeners_.Stop();
  survey_.Stop();
}

bool ControllerHost::AnswerIfSettled(Request& request) const {
  const absl::StatusOr<FirstStateSource::Verdict> verdict = source_->Check(request.state);
  if (verdict.ok() && !verdict->is_stored) {
    return false;
  }
  request.result.set_value(verdict.status());
  return true;
}

bool ControllerHost::ReviewRequests() {
  const MutexLock lock(mutex_);
  requests_.remove_if([this](Request& request) { return AnswerIfSettled(request); });
  return !requests_.empty();
}

void ControllerHost::AcceptRequests() {
  const MutexLock lock(mutex_);
  for (Request& request : requests_) {
    if (!AnswerIfSettled(request)) {
      const v1::Origin& origin = request.state.request.origin();
      absl::Status status = source_->Accept(request.state);
      if (status.ok() && origin.only_surveys()) {
        status = survey_.Begin(*request.state.backup->image);
      }
      request.result.set_value(status);
    }
  }
  requests_.clear();
}

void ControllerHost::RejectRequests() {
  const MutexLock lock(mutex_);
  takes_requests_ = false;
  for (Request& request : requests_) {
    if (!AnswerIfSettled(request)) {
      request.result.set_value(ListenersAreClosing());
    }
  }
  requests_.clear();
}

v1::DescribeNodeResponse ControllerHost::Describe() const {
  v1::DescribeNodeResponse description = source_->Describe();
  description.set_is_ready(member_ != nullptr && member_->is_ready());
  if (const v1::ProcessHealth process =
          member_ == nullptr ? v1::ProcessHealth() : member_->DescribeProcess();
      process.ByteSizeLong() > 0) {
    *description.mutable_process() = process;
  }
  if (!description.initialized()) {
    survey_.AddPositionsTo(description);
  }
  return description;
}

absl::Status ControllerHost::Refusal() const {
  const v1::DescribeNodeResponse self = Describe();
  if (source_->surveys_brokers() &&
      std::any_of(self.kafka_brokers().begin(), self.kafka_brokers().end(),
                  [](const v1::BrokerPosition& broker) { return broker.offset() > 0; })) {
    return MakeError(ErrorReason::CLUSTER_NOT_INITIALIZED,
                     "this controller has no data, but Kafka brokers that have metadata fetch from "
                     "it. If all controllers have lost their data, run `kvorumctl kafka recover`");
  }
  return source_->Refusal();
}

absl::Status ControllerHost::CheckInitialize(const v1::InitializeRequest& request) const {
  KVORUM_ASSIGN_OR_RETURN(std::vector<InitialVoter> voters, VotersFrom(request));
  return source_->Check({request, std::move(voters)}).status();
}

absl::StatusOr<v1::InitializeResponse> ControllerHost::Supply(const v1::InitializeRequest& request,
                                                              const backup::Backup* backup) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<InitialVoter> voters, VotersFrom(request));
  SuppliedState state{request, std::move(voters), backup};
  KVORUM_ASSIGN_OR_RETURN(const FirstStateSource::Verdict verdict, source_->Check(state));
  if (!verdict.is_stored) {
    if (backup != nullptr) {
      KVORUM_ASSIGN_OR_RETURN(state.image, ImageFor(request.origin(), *backup, verdict.generation));
      if (IsExposed(config_) && HasCredentials(state.image->tenants())) {
        return ExposedControllerError("the controller at " + ClientEndpoint(config_).ToString());
      }
    } else if (request.has_origin()) {
      return InvalidRequest(
          "origin: Initialize cannot restore a backup; send the backup with Restore");
    }
    KVORUM_RETURN_IF_ERROR(AwaitMainThread(std::move(state)));
  }
  v1::InitializeResponse response;
  if (verdict.is_stored || !request.origin().only_surveys()) {
    response.set_cluster_id(request.cluster_id());
    response.set_generation(verdict.generation);
  }
  return response;
}

absl::Status ControllerHost::AwaitMainThread(SuppliedState state) {
  Request request{std::move(state)};
  std::future<absl::Status> result = request.result.get_future();
  if (const MutexLock lock(mutex_); takes_requests_) {
    requests_.push_back(std::move(request));
    wake_();
  } else if (!AnswerIfSettled(request)) {
    return ListenersAreClosing();
  }
  return result.get();
}

absl::StatusOr<v1::JoinResponse> ControllerHost::Join(const v1::JoinRequest& request) {
  absl::StatusOr<v1::JoinResponse> response = source_->Join(request);
  wake_();
  return response;
}

}  // namespace kvorum
