#include "server/kafka/take_over/own_directory.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "server/base/refusal_causes.h"
#include "server/base/status_macros.h"
#include "server/runtime/clock.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {
namespace {

// Returns what an import of a member's directory would find, or nullopt if the log must be read.
std::optional<kafka::ImportResult> RecallImport(const kafka::ControllerFile& file,
                                                const kafka::KraftDirectory& kraft,
                                                const kafka::SwitchDirectory& directory) {
  const v1::MoveState state = directory.StateIfDisabled().value_or(v1::MoveState());
  if (!state.has_decided() || !state.has_kraft_end() || kraft.node_id != file.node_id) {
    return std::nullopt;
  }
  const auto& voters = state.kraft_voters();
  const bool is_dynamic = !voters.empty() && !voters[0].directory_id().empty();
  return kafka::ImportResult{
      .directory = kraft,
      .end = {Offset(state.kraft_end().offset()), Epoch(state.kraft_end().epoch())},
      .voters = is_dynamic ? std::vector<v1::KafkaVoter>(voters.begin(), voters.end())
                           : file.static_voters};
}

absl::StatusOr<kafka::SwitchAgreement::Start> ReadSwitchStart(
    const kafka::SwitchDirectory& directory, const kafka::ImportResult& imported,
    const std::string& data_dir) {
  kafka::SwitchAgreement::Start start;
  v1::MoveStatus& status = start.status;
  status.set_cluster_id(imported.directory->cluster_id);
  status.set_node_id(imported.directory->node_id);
  status.set_directory_id(imported.directory->directory_id.ToBytes());
  *status.mutable_kraft_end() =
      kafka::SwitchPosition{imported.end.epoch.value(), imported.end.offset.value()}.ToProto();
  status.mutable_voters()->Add(imported.voters.begin(), imported.voters.end());
  status.set_can_stand(imported.report.obstacles().empty() && imported.founding_obstacle.empty());
  KVORUM_ASSIGN_OR_RETURN(start.marker, directory.ReadMarker());
  KVORUM_ASSIGN_OR_RETURN(start.kraft_epoch, directory.ReadKraftEpoch());
  start.kraft_epoch = std::max(start.kraft_epoch, imported.end.epoch.value());
  start.has_data = !absl::IsNotFound(ReadMetaProperties(data_dir).status());
  const absl::StatusOr<v1::MoveState> state = directory.ReadState();
  if (!state.ok() && (!absl::IsNotFound(state.status()) || start.has_data)) {
    return state.status();
  }
  *status.mutable_state() = state.value_or(v1::MoveState());
  if (!start.marker.has_value() && status.state().promised_epoch() > 0) {
    return RefusalError(RefusalCause::kMarkerDeleted,
                        fmt::format("{}/{}/{} was deleted, so KRaft may have run on an outdated "
                                    "log; move the directory aside, "
                                    "and format a new one",
                                    imported.directory->path.string(), kafka::kMetadataPartition,
                                    kafka::kMoveMarkerFile));
  }
  return start;
}

}  // namespace

absl::Status ObstaclesOf(const v1::KafkaImportReport& report) {
  std::vector<std::string> texts;
  for (const v1::KafkaImportReport::Obstacle& obstacle : report.obstacles()) {
    texts.push_back(obstacle.problem() + " " + obstacle.remedy());
  }
  return texts.empty() ? absl::OkStatus()
                       : RefusalError(RefusalCause::kImportObstacle,
                                      fmt::format("{}", fmt::join(texts, " ")));
}

absl::StatusOr<OwnDirectory> OpenOwnDirectory(const kafka::ControllerFile& file) {
  // A directory that is not formatted gets the import's explanation, and no lock file.
  const absl::StatusOr<kafka::KraftDirectory> kraft = kafka::OpenKraftDirectory(file.metadata_dir);
  OwnDirectory own;
  std::optional<kafka::ImportResult> recalled;
  if (kraft.ok()) {
    KVORUM_ASSIGN_OR_RETURN(own.files, kafka::SwitchDirectory::Lock(file.metadata_dir));
    recalled = RecallImport(file, *kraft, *own.files);
  }
  own.imported = recalled.has_value()
                     ? *std::move(recalled)
                     : kafka::ImportOwnDirectory(file, /*is_check=*/false, ReadClock().wall_ms);
  if (!kraft.ok() || !own.imported.directory.has_value() ||
      own.imported.directory->node_id != file.node_id) {
    KVORUM_RETURN_IF_ERROR(ObstaclesOf(own.imported.report));
    return absl::UnavailableError(file.metadata_dir + " changed during the start; start again");
  }
  KVORUM_ASSIGN_OR_RETURN(own.start,
                          ReadSwitchStart(*own.files, own.imported, file.settings.config.data_dir));
  if (!own.has_left_kraft()) {
    KVORUM_RETURN_IF_ERROR(ObstaclesOf(own.imported.report));
  }
  return own;
}

}  // namespace kvorum
