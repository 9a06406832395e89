#include "server/bootstrap/bootstrap.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/restore.h"
#include "server/kafka/kraft_files/take_over.h"
#include "server/offline/format.h"
#include "server/offline/initial_voters.h"
#include "server/security/access_policy.h"

namespace kvorum {

bool MustWaitForCluster(const ServerConfig& config) {
  return config.node_id.has_value() && !config.observer &&
         absl::IsNotFound(ReadMetaProperties(config.data_dir).status());
}

// --- Bootstrap ---

Bootstrap::Bootstrap(const ServerConfig& config, std::shared_ptr<rpc::Security> security,
                     std::unique_ptr<WaitingIdentity> identity,
                     std::function<void()> on_initialized)
    : config_(config),
      identity_(std::move(identity)),
      on_initialized_(std::move(on_initialized)),
      listeners_(*this, security),
      survey_(config_, security, AccessPolicyOf(config.security, listeners_.refusals())) {}

absl::StatusOr<std::unique_ptr<Bootstrap>> Bootstrap::Start(const ServerConfig& config,
                                                            std::shared_ptr<rpc::Security> security,
                                                            std::function<void()> on_initialized) {
  KVORUM_ASSIGN_OR_RETURN(
      std::unique_ptr<WaitingIdentity> identity,
      WaitingIdentity::Take(config.data_dir, NodeId(*config.node_id), *Uuid::Parse(RandomId())));
  std::unique_ptr<Bootstrap> bootstrap(
      new Bootstrap(config, std::move(security), std::move(identity), std::move(on_initialized)));
  KVORUM_RETURN_IF_ERROR(bootstrap->listeners_.Start(config));
  if (config.kafka_listener.has_value()) {
    // Before a take-over, KRaft may still have the port.
    bootstrap->survey_.Begin(*MetadataImage::Empty()).IgnoreError();
  }
  return bootstrap;
}

absl::Status Bootstrap::Refusal() const {
  v1::DescribeNodeResponse seen;
  survey_.AddPositionsTo(seen);
  if (std::any_of(seen.kafka_brokers().begin(), seen.kafka_brokers().end(),
                  [](const v1::BrokerPosition& broker) { return broker.offset() > 0; })) {
    return MakeError(ErrorReason::CLUSTER_NOT_INITIALIZED,
                     "this controller has no data, but Kafka brokers that have metadata fetch from "
                     "it. If all controllers have lost their data, run `kvorumctl kafka recover`");
  }
  return MakeError(
      ErrorReason::CLUSTER_NOT_INITIALIZED,
      "this controller belongs to no cluster yet. For a new cluster, run `kvorumctl --endpoints … "
      "cluster init` once, with the client endpoints of all its controllers. If the cluster "
      "exists, `kvorumctl status` on another controller shows how to add this one");
}

std::string Bootstrap::Text() const {
  return fmt::format("node={} directory={} clients={} controllers={}", identity_->replica().node_id,
                     identity_->replica().directory_id, ClientEndpoint(config_).ToString(),
                     ControllerEndpoint(config_).ToString());
}

bool Bootstrap::is_initialized() const {
  MutexLock lock(mutex_);
  return properties_.has_value();
}

void Bootstrap::Stop() {
  listeners_.Stop();
  survey_.Stop();
}

v1::DescribeNodeResponse Bootstrap::Describe() const {
  MutexLock lock(mutex_);
  if (properties_.has_value()) {
    return DescribeMember(config_, *properties_, ClaimState::kConfirmed);
  }
  v1::DescribeNodeResponse description = DescribeSelf(config_, identity_->replica());
  survey_.AddPositionsTo(description);
  return description;
}

absl::Status Bootstrap::CheckClusterName(const std::string& cluster_id) const {
  return config_.cluster_id.empty() || config_.cluster_id == cluster_id
             ? absl::OkStatus()
             : MakeError(ErrorReason::INCONSISTENT_CLUSTER_ID,
                         fmt::format("this controller is configured for cluster {}, not for {}",
                                     config_.cluster_id, cluster_id));
}

absl::Status Bootstrap::CheckSelf(const std::vector<InitialVoter>& voters) const {
  const ReplicaKey& self = identity_->replica();
  const bool is_listed = std::any_of(voters.begin(), voters.end(),
                                     [&self](const InitialVoter& v) { return v.key == self; });
  if (!is_listed) {
    return MakeError(
        ErrorReason::INVALID_VOTER_KEY,
        fmt::format("this controller is {}, and the voters do not name it: the voter list predates "
                    "a wipe of its data directory, or is for other controllers",
                    self));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<v1::InitializeResponse>> Bootstrap::Check(
    const v1::InitializeRequest& request, const std::vector<InitialVoter>& voters) const {
  if (properties_.has_value()) {
    KVORUM_ASSIGN_OR_RETURN(v1::InitializeResponse done,
                            CompareWith(*properties_, request, voters));
    return std::optional(std::move(done));
  }
  KVORUM_RETURN_IF_ERROR(CheckClusterName(request.cluster_id()));
  KVORUM_RETURN_IF_ERROR(CheckSelf(voters));
  if (request.origin().has_take_over()) {
    KVORUM_RETURN_IF_ERROR(kafka::CheckTakeOver(request.origin().take_over(), config_));
  }
  return std::optional<v1::InitializeResponse>();
}

absl::Status Bootstrap::CheckInitialize(const v1::InitializeRequest& request) const {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<InitialVoter> voters, VotersFrom(request));
  MutexLock lock(mutex_);
  return Check(request, voters).status();
}

absl::StatusOr<v1::InitializeResponse> Bootstrap::BecomeVoter(
    const v1::InitializeRequest& request, const std::shared_ptr<const MetadataImage>& image) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<InitialVoter> voters, VotersFrom(request));
  MutexLock lock(mutex_);
  KVORUM_ASSIGN_OR_RETURN(const std::optional<v1::InitializeResponse> done, Check(request, voters));
  if (done.has_value()) {
    return *done;
  }
  if (request.has_origin() && image == nullptr) {
    return InvalidRequest(
        "origin: Initialize cannot restore a backup; send the backup with Restore");
  }
  KVORUM_ASSIGN_OR_RETURN(const MetaProperties properties,
                          InstallFirstState(config_, request.cluster_id(),
                                            GenerationFrom(request, voters), voters, image));
  OnFormatted(properties);
  return Accepted(properties);
}

absl::StatusOr<v1::InitializeResponse> Bootstrap::Initialize(const v1::InitializeRequest& request) {
  return BecomeVoter(request, nullptr);
}

absl::StatusOr<v1::InitializeResponse> Bootstrap::Restore(const v1::InitializeRequest& request,
                                                          const backup::Backup& backup) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<InitialVoter> voters, VotersFrom(request));
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const MetadataImage> image,
                          ImageFor(request.origin(), backup, GenerationFrom(request, voters)));
  if (request.origin().only_surveys()) {
    KVORUM_RETURN_IF_ERROR(request.origin().has_take_over()
                               ? survey_.Begin(*backup.image)
                               : InvalidRequest("origin.only_surveys needs origin.take_over"));
    return v1::InitializeResponse();
  }
  return BecomeVoter(request, image);
}

absl::StatusOr<v1::JoinResponse> Bootstrap::Join(const v1::JoinRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckClusterId(request.cluster_id()));
  MutexLock lock(mutex_);
  if (!properties_.has_value()) {
    KVORUM_RETURN_IF_ERROR(CheckClusterName(request.cluster_id()));
    KVORUM_RETURN_IF_ERROR(RemoveUnfinishedRestore(config_.data_dir));
    KVORUM_ASSIGN_OR_RETURN(const MetaProperties properties,
                            FormatToFollow(config_, identity_->replica(), request));
    OnFormatted(properties);
  }
  return AnswerAsMember(DescribeMember(config_, *properties_, ClaimState::kConfirmed), request);
}

void Bootstrap::OnFormatted(const MetaProperties& properties) {
  properties_ = properties;
  identity_->Remove();
  LogInfo("node", "node={} initialized for cluster={} generation={:016x} voters={}",
          properties.node_id, properties.cluster_id, properties.generation,
          properties.initial_voters.size());
  on_initialized_();
}

// --- ClusterMember ---

ClusterMember::ClusterMember(const ServerConfig& config, const MetaProperties& properties,
                             ClaimStore& births, rpc::ClusterHost* move_host)
    : births_(births),
      move_host_(move_host),
      properties_(properties),
      description_(DescribeMember(config, properties, ClaimState::kConfirmed)) {}

v1::DescribeNodeResponse ClusterMember::Describe() const {
  v1::DescribeNodeResponse description = description_;
  if (move_host_ != nullptr) {
    const v1::DescribeNodeResponse of_kafka = move_host_->Describe();
    *description.mutable_kraft_directory() = of_kafka.kraft_directory();
    description.mutable_self()->set_kafka_directory_id(of_kafka.self().kafka_directory_id());
  }
  return description;
}

absl::StatusOr<v1::InitializeResponse> InitializeAgain(const MetaProperties& properties,
                                                       const v1::InitializeRequest& request) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<InitialVoter> voters, VotersFrom(request));
  return CompareWith(properties, request, voters);
}

absl::Status ClusterMember::CheckInitialize(const v1::InitializeRequest& request) const {
  return move_host_ == nullptr ? InitializeAgain(properties_, request).status()
                               : move_host_->CheckInitialize(request);
}

absl::StatusOr<v1::InitializeResponse> ClusterMember::Initialize(
    const v1::InitializeRequest& request) {
  return move_host_ == nullptr ? InitializeAgain(properties_, request)
                               : move_host_->Initialize(request);
}

}  // namespace kvorum
