#include "server/kafka/take_over/kraft_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/backup/backup_writer.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/bootstrap.h"
#include "server/bootstrap/restore.h"
#include "server/kafka/kraft_files/take_over.h"
#include "server/security/access_policy.h"

namespace kvorum {
namespace {

// All controllers derive the same first state, so they need no election.
absl::StatusOr<v1::FirstState> FirstStateOf(const v1::InitializeRequest& request) {
  KVORUM_RETURN_IF_ERROR(VotersFrom(request).status());
  v1::FirstState first;
  uint64_t voters_hash = 0;
  for (const v1::ClusterVoter& named : request.voters()) {
    if (named.kafka_directory_id().size() != request.voters(0).kafka_directory_id().size()) {
      return InvalidRequest(
          "some controllers are formatted for a static quorum, and others for a dynamic one; "
          "format them alike");
    }
    v1::KafkaVoter& voter = *first.add_voters();
    voter.set_node_id(named.node_id());
    voter.set_directory_id(named.kafka_directory_id());
    voter.set_host(named.controller_endpoint().host());
    voter.set_port(named.controller_endpoint().port());
    voters_hash += Hash64(voter.SerializeAsString());
  }
  first.set_enforces_admission(true);
  first.set_generation(GenerationOfRestored(voters_hash, request.origin()));
  first.set_is_supplied(true);
  first.set_restore_time_s(request.origin().has_take_over() ? 0
                                                            : request.origin().restore_time_s());
  return first;
}

}  // namespace

KraftRecovery::KraftRecovery(const ServerConfig& config, std::string listener_name,
                             std::shared_ptr<rpc::Security> security)
    : config_(config),
      listener_name_(std::move(listener_name)),
      survey_(config, std::move(security), AccessPolicyOf(config.security, refusals_)) {}

void KraftRecovery::Update(Permission permission, const v1::MoveStatus& status) {
  const MutexLock lock(mutex_);
  permission_ = permission;
  status_ = status;
  if (permission == Permission::kRefused) {
    has_begun_ = false;
    request_.reset();
  }
}

bool KraftRecovery::is_allowed() const {
  const MutexLock lock(mutex_);
  return permission_ != Permission::kRefused;
}

bool KraftRecovery::has_begun() const {
  const MutexLock lock(mutex_);
  return has_begun_;
}

std::optional<KraftRecovery::Request> KraftRecovery::TakeRequest() {
  const MutexLock lock(mutex_);
  return std::exchange(request_, std::nullopt);
}

absl::Status KraftRecovery::Check(const v1::InitializeRequest& request) const {
  const MutexLock lock(mutex_);
  if (!request.origin().has_take_over() && request.origin().restore_time_s() == 0) {
    return InvalidRequest(
        "this controller was started by `kvorumd kafka start`, so it creates its cluster itself; "
        "only `kvorumctl kafka recover` or the backup of a Kafka cluster can replace that");
  }
  KVORUM_ASSIGN_OR_RETURN(const v1::FirstState first, FirstStateOf(request));
  if (request.cluster_id() != status_.cluster_id()) {
    return MakeError(ErrorReason::INCONSISTENT_CLUSTER_ID,
                     fmt::format("this directory was formatted for cluster {}, not for {}",
                                 status_.cluster_id(), request.cluster_id()));
  }
  if (status_.state().decided().generation() == first.generation()) {
    return absl::OkStatus();
  }
  if (permission_ == Permission::kRefused) {
    return MakeError(
        ErrorReason::CLUSTER_ALREADY_INITIALIZED,
        "this controller has metadata. Stop all controllers, keep their directories, and "
        "start them on newly formatted ones");
  }
  if (permission_ == Permission::kUnknown) {
    return MakeError(
        ErrorReason::VOTER_UNREACHABLE,
        "this controller needs a leader to tell whether its cluster is unused. Start the "
        "other controllers, or start all on newly formatted directories");
  }
  for (const v1::KafkaVoter& voter :
       status_.members().empty() ? status_.voters() : status_.members()) {
    if (FindKafkaVoter(first.voters(), voter.node_id()) == nullptr) {
      return InvalidRequest(fmt::format("add controller {} to --endpoints", voter.node_id()));
    }
  }
  if (FindKafkaVoter(first.voters(), status_.node_id()) == nullptr) {
    return InvalidRequest("voters: must include this controller");
  }
  return request.origin().has_take_over()
             ? kafka::CheckTakeOver(request.origin().take_over(), config_)
             : absl::OkStatus();
}

absl::Status KraftRecovery::Restore(const v1::InitializeRequest& request,
                                    const backup::Backup& backup) {
  KVORUM_RETURN_IF_ERROR(Check(request));
  KVORUM_ASSIGN_OR_RETURN(v1::FirstState first, FirstStateOf(request));
  KVORUM_ASSIGN_OR_RETURN(const auto image, ImageFor(request.origin(), backup, first.generation()));
  if (!image->kafka().is_enabled()) {
    return InvalidRequest("the backup does not hold a Kafka cluster");
  }
  if (const std::string& name = image->kafka().cluster->listener_name(); name != listener_name_) {
    return InvalidRequest(
        fmt::format("the brokers know the controller listener as {}; use that name in "
                    "controller.listener.names",
                    name));
  }
  std::optional<Request> recovery;
  if (request.origin().only_surveys()) {
    KVORUM_RETURN_IF_ERROR(survey_.Begin(*backup.image));
  } else {
    first.set_epoch(image->provenance().last_epoch.value());
    *first.mutable_source() = backup.head.end();
    recovery.emplace().first = std::move(first);
    backup::BackupWriter writer(backup.head, backup.image);
    for (std::string piece = writer.Next(); !piece.empty(); piece = writer.Next()) {
      recovery->backup += piece;
    }
  }
  const MutexLock lock(mutex_);
  if (permission_ != Permission::kRefused) {
    has_begun_ = true;
    request_ = std::move(recovery);
  }
  return absl::OkStatus();
}

}  // namespace kvorum
