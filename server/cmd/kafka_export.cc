#include "server/cmd/kafka_export.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <memory>
#include <system_error>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/cmd/print.h"
#include "server/cmd/recover.h"
#include "server/cmd/verify.h"
#include "server/commands/kafka/history_guard.h"
#include "server/kafka/kraft_files/export.h"
#include "server/kafka/properties/kafka_text.h"
#include "server/offline/offline_replica.h"
#include "storage/datadir/export_marker.h"
#include "storage/datadir/small_file.h"

namespace kvorum {
namespace {

// Returns the directory with the most complete log, which holds every committed record.
absl::StatusOr<std::string> ChooseExportSource(const std::vector<std::string>& data_dirs) {
  const v1::RecoveryReport report = InspectDirectories(data_dirs);
  if (!report.unreadable().empty()) {
    return absl::FailedPreconditionError(report.unreadable(0));
  }
  const v1::DirectoryState& best = report.directories(0);
  for (const v1::DirectoryState& state : report.directories()) {
    KVORUM_RETURN_IF_ERROR(CheckNotExported(state.data_dir()));
    if (state.cluster_id() != best.cluster_id() || state.generation() != best.generation() ||
        state.recovery_is_pending()) {
      return absl::FailedPreconditionError(
          fmt::format("{} belongs to another cluster or generation than {}, or is being recovered; "
                      "leave it out",
                      state.data_dir(), best.data_dir()));
    }
  }
  if (!report.has_quorum()) {
    return absl::FailedPreconditionError(
        fmt::format("these directories are not a majority of the voters, so committed records may "
                    "be missing; add --data-dir for controllers {}",
                    fmt::join(report.missing_voters(), ", ")));
  }
  return report.best_data_dir();
}

absl::StatusOr<kafka::ExportedSnapshot> MakeKraftSnapshot(
    const OfflineReplica& replica, const std::vector<v1::KafkaVoter>& controllers,
    const v1::HandBackOverrides& overrides) {
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<const MetadataImage> image,
                          LoadFinalImage(replica));
  if (!image->kafka().is_enabled()) {
    return absl::FailedPreconditionError("Kafka is not enabled on this cluster");
  }
  if (image->kafka().cluster->generation() != replica.properties().generation) {
    return absl::FailedPreconditionError(
        "this cluster was restored or recovered, and running brokers would delete the topics that "
        "it lacks; finish with `kvorumctl cluster resume --brokers-stopped` first");
  }
  KVORUM_RETURN_IF_ERROR(CheckSafeForKraft(*image, /*liveness=*/nullptr, overrides));
  return kafka::ExportToKraft(image, controllers);
}

// Leaves either the file and all markers, or none of them.
absl::Status WriteExport(const KafkaExportOptions& options, const std::string& path,
                         const std::string& bytes) {
  absl::Status status;
  for (const std::string& data_dir : options.data_dirs) {
    status.Update(MarkExported(data_dir));
  }
  if (status.ok()) {
    status = WriteFileAtOnce(options.output_dir, path, bytes);
  }
  if (!status.ok()) {
    for (const std::string& data_dir : options.data_dirs) {
      UnmarkExported(data_dir).IgnoreError();
    }
  }
  return status;
}

absl::Status RunKafkaExport(const KafkaExportOptions& options) {
  std::vector<v1::KafkaVoter> controllers;
  if (!options.is_static_quorum) {
    auto parsed = kafka::ParseKafkaVoters(options.initial_controllers, /*has_directory_ids=*/true);
    if (!parsed.ok()) {
      return InvalidRequest(
          fmt::format("--initial-controllers: {}; give it the list that kafka-storage got, or use "
                      "--static-quorum",
                      MessageOf(parsed.status())));
    }
    controllers = *std::move(parsed);
  }
  if (std::error_code error; !std::filesystem::is_directory(options.output_dir, error)) {
    return InvalidRequest(fmt::format("--output-dir {} is not a directory", options.output_dir));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string source, ChooseExportSource(options.data_dirs));
  KVORUM_ASSIGN_OR_RETURN(const OfflineReplica replica, OfflineReplica::Open(source));
  KVORUM_ASSIGN_OR_RETURN(const kafka::ExportedSnapshot snapshot,
                          MakeKraftSnapshot(replica, controllers, options.overrides));
  const std::string path =
      std::filesystem::path(options.output_dir) / kafka::SnapshotFileName(snapshot.id);
  KVORUM_RETURN_IF_ERROR(WriteExport(options, path, snapshot.bytes));
  Print("Exported cluster {} from {} to {}\n", replica.properties().cluster_id, source, path);
  for (const std::string& note : snapshot.notes) {
    Print("{}\n", note);
  }
  Print(
      "Copy the file into __cluster_metadata-0 of every new KRaft controller before its first "
      "start.\nThe file contains credentials. Store it securely.\n");
  if (options.is_static_quorum) {
    PrintError(
        "warning: with a static quorum, every broker must already list the new controllers in "
        "controller.quorum.voters. A broker that has only bootstrap servers will be fenced.");
  }
  return absl::OkStatus();
}

}  // namespace

int KafkaExport(const KafkaExportOptions& options) { return ExitCodeOf(RunKafkaExport(options)); }

int CancelKafkaExport(const std::vector<std::string>& data_dirs) {
  absl::Status status;
  for (const std::string& data_dir : data_dirs) {
    status.Update(ReadMetaProperties(data_dir).status());
  }
  for (const std::string& data_dir : data_dirs) {
    if (status.ok() && (status = UnmarkExported(data_dir)).ok()) {
      Print("{} can start again. Delete the exported file.\n", data_dir);
    }
  }
  return ExitCodeOf(status);
}

}  // namespace kvorum
