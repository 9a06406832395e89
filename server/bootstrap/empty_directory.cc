#include "server/bootstrap/empty_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/base/errors.h"
#include "server/base/log.h"
#include "server/bootstrap/join.h"
#include "server/bootstrap/restore.h"
#include "server/kafka/kraft_files/take_over.h"
#include "server/offline/format.h"

namespace kvorum {

EmptyDirectory::EmptyDirectory(ServerConfig config, std::shared_ptr<rpc::Security> security,
                               std::unique_ptr<WaitingIdentity> identity)
    : config_(std::move(config)),
      identity_(std::move(identity)),
      search_(config_, identity_->replica(), std::move(security)) {}

absl::StatusOr<std::unique_ptr<EmptyDirectory>> EmptyDirectory::Open(
    const ServerConfig& config, std::shared_ptr<rpc::Security> security) {
  if (!config.node_id.has_value()) {
    return InvalidRequest(fmt::format(
        "{} is empty: a new observer needs a node-id that no other node of the cluster has",
        config.data_dir));
  }
  KVORUM_ASSIGN_OR_RETURN(
      std::unique_ptr<WaitingIdentity> identity,
      WaitingIdentity::Take(config.data_dir, NodeId(*config.node_id), *Uuid::Parse(RandomId())));
  return std::unique_ptr<EmptyDirectory>(
      new EmptyDirectory(config, std::move(security), std::move(identity)));
}

bool EmptyDirectory::is_waiting() const {
  const MutexLock lock(mutex_);
  return !formatted_.has_value();
}

std::string EmptyDirectory::Announcement() const {
  return fmt::format("kvorumd waiting node={} directory={} clients={} controllers={}",
                     identity_->replica().node_id, identity_->replica().directory_id,
                     ClientEndpoint(config_).ToString(), ControllerEndpoint(config_).ToString());
}

absl::StatusOr<Duration> EmptyDirectory::Step() {
  if (!config_.observer && !config_.auto_join) {
    LogOnce(fmt::format(
        "{} is empty, so this node belongs to no cluster and cannot serve requests. For a new "
        "cluster run `kvorumctl cluster init`; to join one, `kvorumctl quorum add-voter`. If the "
        "node had data, mount its disk; if the disk is lost, run `kvorumctl quorum replace-disk`",
        config_.data_dir));
    return kIdle;
  }
  if (const auto found = search_.Poll();
      found.has_value() && absl::IsUnavailable(found->status())) {
    LogOnce(fmt::format("waiting for a controller{}: {}",
                        config_.observer ? "" : ", or for `kvorumctl cluster init`",
                        MessageOf(found->status())));
  } else if (found.has_value() && is_waiting()) {
    KVORUM_RETURN_IF_ERROR(found->ok() ? Join(**found).status() : found->status());
  }
  return ClusterSearch::kPollInterval;
}

void EmptyDirectory::LogOnce(const std::string& line) {
  if (std::exchange(logged_, line) != line) {
    LogWarning("node", "{}", line);
  }
}

v1::DescribeNodeResponse EmptyDirectory::Describe() const {
  const MutexLock lock(mutex_);
  return formatted_.has_value() ? formatted_->Describe()
                                : DescribeSelf(config_, identity_->replica());
}

absl::Status EmptyDirectory::Refusal() const {
  if (config_.observer) {
    // Clients then try their other endpoints.
    return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                     "this observer waits for a controller of quorum-bootstrap-servers");
  }
  return MakeError(
      ErrorReason::CLUSTER_NOT_INITIALIZED,
      "this controller belongs to no cluster yet. For a new cluster, run `kvorumctl --endpoints … "
      "cluster init` once, with the client endpoints of all its controllers. If the cluster "
      "exists, `kvorumctl status` on another controller shows how to add this one");
}

absl::Status EmptyDirectory::CheckClusterName(const std::string& cluster_id) const {
  return config_.cluster_id.empty() || config_.cluster_id == cluster_id
             ? absl::OkStatus()
             : MakeError(ErrorReason::INCONSISTENT_CLUSTER_ID,
                         fmt::format("this controller is configured for cluster {}, not for {}",
                                     config_.cluster_id, cluster_id));
}

absl::StatusOr<FirstStateSource::Verdict> EmptyDirectory::Check(const SuppliedState& state) const {
  if (const MutexLock lock(mutex_); formatted_.has_value()) {
    return formatted_->Check(state);
  }
  if (config_.observer) {
    return InvalidRequest("this controller runs as an observer; leave it out of the voters");
  }
  KVORUM_RETURN_IF_ERROR(CheckClusterName(state.request.cluster_id()));
  if (std::ranges::count(state.voters, identity_->replica(), &InitialVoter::key) == 0) {
    return MakeError(
        ErrorReason::INVALID_VOTER_KEY,
        fmt::format("this controller is {}, and the voters do not name it: the voter list predates "
                    "a wipe of its data directory, or is for other controllers",
                    identity_->replica()));
  }
  if (const v1::Origin& origin = state.request.origin(); origin.has_take_over()) {
    KVORUM_RETURN_IF_ERROR(kafka::CheckTakeOver(origin.take_over(), config_));
  } else if (origin.only_surveys()) {
    return InvalidRequest("origin.only_surveys needs origin.take_over");
  }
  return Verdict{.generation = GenerationFrom(state.request, state.voters)};
}

absl::Status EmptyDirectory::Accept(const SuppliedState& state) {
  const MutexLock lock(mutex_);
  if (formatted_.has_value()) {  // by a concurrent Join
    return formatted_->Check(state).status();
  }
  if (!state.request.origin().only_surveys()) {
    KVORUM_ASSIGN_OR_RETURN(
        const MetaProperties properties,
        InstallFirstState(config_, state.request.cluster_id(),
                          GenerationFrom(state.request, state.voters), state.voters, state.image));
    OnFormatted(properties);
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::JoinResponse> EmptyDirectory::Join(const v1::JoinRequest& request) {
  KVORUM_RETURN_IF_ERROR(CheckClusterId(request.cluster_id()));
  const MutexLock lock(mutex_);
  if (!formatted_.has_value()) {
    KVORUM_RETURN_IF_ERROR(CheckClusterName(request.cluster_id()));
    KVORUM_RETURN_IF_ERROR(RemoveUnfinishedRestore(config_.data_dir));
    KVORUM_ASSIGN_OR_RETURN(const MetaProperties properties,
                            FormatToFollow(config_, identity_->replica(), request));
    OnFormatted(properties);
  }
  return formatted_->Join(request);
}

void EmptyDirectory::OnFormatted(const MetaProperties& properties) {
  formatted_.emplace(config_, properties);
  identity_->Remove();
  LogInfo("node", "node={} initialized for cluster={} generation={:016x} voters={}",
          properties.node_id, properties.cluster_id, properties.generation,
          properties.initial_voters.size());
}

}  // namespace kvorum
