#include "server/kafka/take_over/kraft_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/backup/backup_writer.h"
#include "server/base/crc32c.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/bootstrap/restore.h"
#include "server/kafka/kraft_files/take_over.h"

namespace kvorum {
namespace {

// All controllers derive the same first state, so they need no election.
absl::StatusOr<v1::FirstState> FirstStateOf(const v1::InitializeRequest& request) {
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

absl::Status CheckRecoveredImage(const MetadataImage& image, const std::string& listener_name) {
  if (!image.kafka().is_enabled()) {
    return InvalidRequest("the backup does not hold a Kafka cluster");
  }
  if (const std::string& name = image.kafka().cluster->listener_name(); name != listener_name) {
    return InvalidRequest(
        fmt::format("the brokers know the controller listener as {}; use that name in "
                    "controller.listener.names",
                    name));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<FirstStateSource::Verdict> CheckRecovery(const SuppliedState& state,
                                                        const kafka::ControllerFile& file,
                                                        const v1::MoveStatus& own,
                                                        RecoveryPermission permission) {
  const v1::InitializeRequest& request = state.request;
  if (!request.origin().has_take_over() && request.origin().restore_time_s() == 0) {
    return InvalidRequest(
        "this controller was started by `kvorumd kafka start`, so it creates its cluster itself; "
        "only `kvorumctl kafka recover` or the backup of a Kafka cluster can replace that");
  }
  KVORUM_ASSIGN_OR_RETURN(const v1::FirstState first, FirstStateOf(request));
  if (request.cluster_id() != own.cluster_id()) {
    return MakeError(ErrorReason::INCONSISTENT_CLUSTER_ID,
                     fmt::format("this directory was formatted for cluster {}, not for {}",
                                 own.cluster_id(), request.cluster_id()));
  }
  if (own.state().decided().generation() == first.generation()) {
    return FirstStateSource::Verdict{.generation = first.generation(), .is_stored = true};
  }
  if (permission == RecoveryPermission::kRefused) {
    return MakeError(
        ErrorReason::CLUSTER_ALREADY_INITIALIZED,
        "this controller has metadata. Stop all controllers, keep their directories, and "
        "start them on newly formatted ones");
  }
  if (permission == RecoveryPermission::kUnknown) {
    return MakeError(
        ErrorReason::VOTER_UNREACHABLE,
        "this controller needs a leader to tell whether its cluster is unused. Start the "
        "other controllers, or start all on newly formatted directories");
  }
  for (const v1::KafkaVoter& voter : own.members().empty() ? own.voters() : own.members()) {
    if (FindKafkaVoter(first.voters(), voter.node_id()) == nullptr) {
      return InvalidRequest(fmt::format("add controller {} to --endpoints", voter.node_id()));
    }
  }
  if (FindKafkaVoter(first.voters(), own.node_id()) == nullptr) {
    return InvalidRequest("voters: must include this controller");
  }
  if (request.origin().has_take_over()) {
    KVORUM_RETURN_IF_ERROR(
        kafka::CheckTakeOver(request.origin().take_over(), file.settings.config));
  }
  if (state.image != nullptr) {
    KVORUM_RETURN_IF_ERROR(CheckRecoveredImage(*state.image, file.listeners.front().name));
  }
  return FirstStateSource::Verdict{.generation = first.generation()};
}

absl::StatusOr<v1::FirstState> StoreRecovery(const SuppliedState& state,
                                             const kafka::SwitchDirectory& directory) {
  KVORUM_ASSIGN_OR_RETURN(v1::FirstState first, FirstStateOf(state.request));
  first.set_epoch(state.image->provenance().last_epoch.value());
  *first.mutable_source() = state.backup->head.end();
  std::string bytes;
  backup::BackupWriter writer(state.backup->head, state.backup->image);
  for (std::string piece = writer.Next(); !piece.empty(); piece = writer.Next()) {
    bytes += piece;
  }
  KVORUM_ASSIGN_OR_RETURN(*first.mutable_backup(), directory.StoreFile(bytes));
  return first;
}

}  // namespace kvorum
