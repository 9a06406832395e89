#include "server/bootstrap/kraft_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/backup/backup_writer.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/kafka/migration/move_rules.h"
#include "server/kafka/migration/take_over.h"
#include "server/security/access_policy.h"

namespace kvorum {
namespace {

// All controllers derive the same first state, so they need no election.
uint64_t RecoveredGeneration(const v1::InitializeRequest& request) {
  return Hash64(request.origin().digest()) | 1;
}

}  // namespace

KraftRecovery::KraftRecovery(const ServerConfig& config, std::shared_ptr<rpc::Security> security)
    : config_(config),
      survey_(config, std::move(security), AccessPolicyOf(config.security, refusals_)) {}

void KraftRecovery::Update(bool is_allowed, const v1::MoveStatus& status) {
  const MutexLock lock(mutex_);
  is_allowed_ = is_allowed;
  has_begun_ = has_begun_ && is_allowed;
  status_ = status;
  if (!is_allowed) {
    request_.reset();
  }
}

bool KraftRecovery::is_allowed() const {
  const MutexLock lock(mutex_);
  return is_allowed_;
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
  if (!request.origin().take_over().is_recovery()) {
    return InvalidRequest(
        "this controller was started by `kvorumd kafka start`, so it creates its cluster itself; "
        "only `kvorumctl kafka recover` can replace that");
  }
  if (request.cluster_id() != status_.cluster_id()) {
    return MakeError(ErrorReason::INCONSISTENT_CLUSTER_ID,
                     fmt::format("this directory was formatted for cluster {}, not for {}",
                                 status_.cluster_id(), request.cluster_id()));
  }
  if (status_.state().decided().generation() == RecoveredGeneration(request)) {
    return absl::OkStatus();
  }
  if (!is_allowed_) {
    return MakeError(ErrorReason::CLUSTER_ALREADY_INITIALIZED,
                     "this controller has metadata. A recovery needs newly formatted directories, "
                     "or a new cluster without topics and active brokers");
  }
  for (const v1::KafkaVoter& voter : status_.voters()) {
    if (std::none_of(request.voters().begin(), request.voters().end(),
                     [&voter](const auto& named) { return named.node_id() == voter.node_id(); })) {
      return InvalidRequest(fmt::format("add controller {} to --endpoints", voter.node_id()));
    }
  }
  return kafka::CheckTakeOver(request.origin().take_over(), config_);
}

absl::Status KraftRecovery::Restore(const v1::InitializeRequest& request,
                                    const backup::Backup& backup) {
  KVORUM_RETURN_IF_ERROR(Check(request));
  if (backup.digest != request.origin().digest() || !backup.head.kraft_source().is_recovery()) {
    return InvalidRequest("origin: does not match the backup that was sent");
  }
  std::optional<Request> recovery;
  if (request.origin().only_surveys()) {
    KVORUM_RETURN_IF_ERROR(survey_.Begin(*backup.image));
  } else {
    KVORUM_ASSIGN_OR_RETURN(const Provenance ahead, kafka::JumpAhead(backup.image->provenance()));
    v1::FirstState& first = recovery.emplace().first;
    first.set_epoch(ahead.last_epoch.value());
    first.set_generation(RecoveredGeneration(request));
    *first.mutable_source() = backup.head.end();
    backup::BackupWriter writer(backup.head, backup.image);
    for (std::string piece = writer.Next(); !piece.empty(); piece = writer.Next()) {
      recovery->backup += piece;
    }
  }
  const MutexLock lock(mutex_);
  if (is_allowed_) {
    has_begun_ = true;
    request_ = std::move(recovery);
  }
  return absl::OkStatus();
}

}  // namespace kvorum
