#include "server/kafka/kraft_files/import.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "server/backup/backup.h"
#include "server/backup/backup_writer.h"
#include "server/base/check.h"
#include "server/base/cluster_id.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/config/config_loader.h"
#include "server/kafka/kraft_files/copy_histories.h"
#include "server/kafka/kraft_files/kraft_directory.h"
#include "server/kafka/kraft_files/move_rules.h"
#include "server/kafka/kraft_files/recovery.h"
#include "server/kafka/properties/findings.h"
#include "server/kafka/view/names.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/kafka_features.h"
#include "server/metadata/metadata_level.h"

namespace kvorum::kafka {
namespace {

using Depth = KraftLogReader::Depth;

constexpr char kNoStaticVoters[] = "The quorum is static, but controller.quorum.voters is not set.";

std::optional<KraftLog> ReadOrReport(const KraftDirectory& directory, Depth depth,
                                     v1::KafkaImportReport& report) {
  absl::StatusOr<KraftLog> log = ReadKraftLog(directory, depth);
  if (log.ok()) {
    return *std::move(log);
  }
  AddObstacle(report, MessageOf(log.status()) + ".",
              absl::IsUnimplemented(log.status())
                  ? "Use a release of Kvorum that supports this release of Kafka."
                  : "Copy the directory again, or leave it out if the others suffice.");
  return std::nullopt;
}

void ListDirectory(const ScannedDirectory& one, bool is_chosen, v1::KafkaImportReport& report) {
  v1::KafkaImportReport::Directory& shown = *report.add_directories();
  shown.set_path(one.directory.path.string());
  shown.set_node_id(one.directory.node_id);
  shown.set_end_offset(one.log.end.offset.value());
  shown.set_last_epoch(one.log.end.epoch.value());
  shown.set_is_chosen(is_chosen);
}

// Returns the readable directories. The first has the most complete log, by Raft's order.
std::vector<ScannedDirectory> ScanDirectories(const ImportRequest& request,
                                              v1::KafkaImportReport& report) {
  std::vector<ScannedDirectory> scanned;
  for (const std::string& path : request.directories) {
    const absl::StatusOr<KraftDirectory> directory = OpenKraftDirectory(path);
    if (!directory.ok()) {
      AddObstacle(report, MessageOf(directory.status()) + ".",
                  "Name a directory that holds meta.properties and __cluster_metadata-0.");
    } else if (directory->is_in_use && !request.is_check && !request.is_recovery) {
      AddObstacle(report, fmt::format("Controller {} is running in {}.", directory->node_id, path),
                  "Stop all KRaft controllers, or add --check.");
    } else if (!scanned.empty() && scanned.front().directory.cluster_id != directory->cluster_id) {
      AddObstacle(report,
                  fmt::format("{} and {} belong to different clusters.",
                              scanned.front().directory.path.string(), path),
                  "Name the directories of one cluster.");
    } else if (auto log = ReadOrReport(
                   *directory, request.is_recovery ? Depth::kHashes : Depth::kChecksums, report)) {
      scanned.push_back({*directory, *std::move(log)});
    }
  }
  std::stable_sort(scanned.begin(), scanned.end(), [](const auto& a, const auto& b) {
    return std::tie(a.log.end.epoch, a.log.end.offset) >
           std::tie(b.log.end.epoch, b.log.end.offset);
  });
  for (const ScannedDirectory& one : scanned) {
    ListDirectory(one, &one == &scanned.front(), report);
  }
  return scanned;
}

// The voters of a static quorum have no directory ids.
std::vector<v1::KafkaVoter> KraftVoters(const KraftState& state,
                                        const ControllerProperties& properties) {
  if (!state.voters.has_value()) {
    return properties.static_voters;
  }
  std::vector<v1::KafkaVoter> voters;
  for (const VotersRecord::Voter& in : state.voters->voters) {
    v1::KafkaVoter& voter = voters.emplace_back();
    voter.set_node_id(in.id);
    voter.set_directory_id(in.directory_id.is_zero() ? "" : in.directory_id.ToBytes());
    for (const ControllerListener& listener : in.listeners) {
      if (voter.host().empty() || listener.name == properties.listener_name) {
        voter.set_host(listener.host);
        voter.set_port(listener.port);
      }
    }
  }
  return voters;
}

// The most complete log of a majority holds every committed record.
void CheckMajority(const std::vector<v1::KafkaVoter>& voters,
                   const std::vector<ScannedDirectory>& scanned, v1::KafkaImportReport& report) {
  size_t present = 0;
  std::string missing;
  for (const v1::KafkaVoter& voter : voters) {
    const bool is_present = std::any_of(scanned.begin(), scanned.end(), [&voter](const auto& one) {
      // A directory without records may be a replaced disk, which has forgotten what it held.
      return one.directory.node_id == voter.node_id() && one.log.end.offset > Offset(0) &&
             (voter.directory_id().empty() ||
              voter.directory_id() == one.directory.directory_id.bytes());
    });
    present += is_present ? 1 : 0;
    missing += is_present ? "" : fmt::format(" {}", voter.node_id());
  }
  if (present <= voters.size() / 2) {
    AddObstacle(report,
                fmt::format("Only {} of {} voters' directories are usable, so committed records "
                            "may be missing.",
                            present, voters.size()),
                fmt::format("Add the directories of the other voters:{}.", missing));
  } else if (!missing.empty()) {
    report.add_notes(fmt::format(
        "The directories of these voters were not read:{}. Make sure that they are stopped too.",
        missing));
  }
}

v1::KraftSource DescribeSource(const std::vector<v1::KafkaVoter>& voters, const KraftState& state,
                               const ControllerProperties& properties,
                               v1::KafkaImportReport& report) {
  v1::KraftSource source;
  source.set_uses_tls(properties.uses_tls);
  source.set_uses_authorization(properties.uses_authorization);
  for (const auto& [id, broker] : state.brokers) {
    source.add_broker_ids(id);
  }
  for (const v1::KafkaVoter& voter : voters) {
    v1::KraftSource::Controller& controller = *source.add_controllers();
    controller.set_node_id(voter.node_id());
    controller.set_host(voter.host());
    controller.set_port(voter.port());
    if (state.brokers.contains(voter.node_id()) && !properties.is_combined) {
      AddObstacle(
          report, fmt::format("Node {} is both a broker and a controller.", voter.node_id()),
          "Stop the whole cluster, and run `kvorumctl kafka import` with the file of that node.");
    }
  }
  return source;
}

void CheckKraftClusterId(const std::string& id, v1::KafkaImportReport& report) {
  if (!IsValidClusterId(id)) {
    AddObstacle(report, fmt::format("The cluster id {} is not {}.", ShownText(id), kClusterIdRule),
                "Stop the cluster, and change cluster.id in every meta.properties.");
  }
}

std::optional<KraftLog> ReadMostComplete(const std::vector<ScannedDirectory>& scanned,
                                         v1::KafkaImportReport& report) {
  std::optional<KraftLog> log =
      scanned.empty() ? std::nullopt
                      : ReadOrReport(scanned.front().directory, Depth::kRecords, report);
  if (log.has_value()) {
    report.mutable_notes()->Add(log->notes.begin(), log->notes.end());
  }
  return log;
}

v1::BackupHead HeadOf(const KraftDirectory& directory, int64_t made_ms,
                      v1::KafkaImportReport& report) {
  v1::BackupHead head;
  head.set_cluster_id(directory.cluster_id);
  head.set_node_id(directory.node_id);
  head.set_made_ms(made_ms);
  CheckKraftClusterId(head.cluster_id(), report);
  return head;
}

// Writes the backup and reads it back, as a take-over will.
void WriteBackup(v1::BackupHead head, const std::shared_ptr<const MetadataImage>& image,
                 ImportResult& result) {
  head.mutable_end()->set_offset(image->provenance().end_offset.value());
  head.mutable_end()->set_epoch(image->provenance().last_epoch.value());
  head.set_metadata_level(image->features().metadata_level());
  head.set_last_append_time_ms(image->provenance().append_time_ms);
  head.set_state_hash(image->StateHash());
  backup::BackupWriter writer(head, image);
  for (std::string piece = writer.Next(); !piece.empty(); piece = writer.Next()) {
    result.backup += piece;
  }
  backup::BackupLoader loader;
  const absl::Status added = loader.Add(result.backup);
  const absl::StatusOr<backup::Backup> loaded = added.ok() ? loader.Finish() : added;
  KVORUM_CHECK(loaded.ok(), "the imported backup cannot be read: {}", MessageOf(loaded.status()));
  *result.report.mutable_summary() = backup::Summarize(*loaded);
}

std::optional<backup::Backup> LoadOlderBackup(const ImportRequest& request,
                                              const std::string& cluster_id,
                                              v1::KafkaImportReport& report) {
  if (request.older_backup.empty()) {
    return std::nullopt;
  }
  backup::BackupLoader loader;
  for (const std::string& piece : request.older_backup) {
    loader.Add(piece).IgnoreError();  // Finish fails too
  }
  absl::StatusOr<backup::Backup> loaded = loader.Finish();
  if (!loaded.ok() || loaded->head.cluster_id() != cluster_id) {
    AddObstacle(report, "The backup belongs to another cluster.", "Omit --backup, or use another.");
    return std::nullopt;
  }
  return *std::move(loaded);
}

// The lost controllers' files are not available, so this accepts whatever the log contains.
ControllerProperties PropertiesInLog(const ImportRequest& request, const KraftState& state,
                                     v1::KafkaImportReport& report) {
  std::set<std::string> names = state.controller_listeners;
  for (const VotersRecord::Voter& voter : state.voters.value_or(VotersRecord()).voters) {
    for (const ControllerListener& listener : voter.listeners) {
      names.insert(listener.name);
    }
  }
  std::string name = absl::AsciiStrToUpper(request.listener_name);
  name = name.empty() && names.size() == 1 ? *names.begin() : name;
  // A broker exits if the voters lack its listener name.
  if (name.empty() || !IsPrintableUtf8(name) ||
      (state.voters.has_value() && !names.contains(name))) {
    AddObstacle(
        report,
        fmt::format("The controller listeners in the log are [{}].", fmt::join(names, ", ")),
        "Give --listener-name the first of the brokers' controller.listener.names.");
  }
  if (!state.acls.empty()) {
    report.add_notes(
        "The cluster has ACLs. The controllers enforce them only with TLS and --authorization=on.");
  }
  return {.listener_name = name,
          .uses_authorization = true,
          .has_remote_storage = true,
          .limits = {.max_topics = SIZE_MAX, .max_partitions = SIZE_MAX, .max_acls = SIZE_MAX}};
}

ImportResult RecoverFromBrokers(const ImportRequest& request) {
  ImportResult result;
  v1::KafkaImportReport& report = result.report;
  std::vector<ScannedDirectory> scanned = ScanDirectories(request, report);
  v1::MetadataRecord history;
  if (!scanned.empty()) {
    *history.mutable_kafka_history() = KeepOneHistory(request.history_of, scanned, report);
  }
  std::optional<KraftLog> log = ReadMostComplete(scanned, report);
  if (!log.has_value()) {
    return result;
  }
  // The head has no current time, so that an interrupted recovery produces the same file again.
  v1::BackupHead head = HeadOf(scanned.front().directory, log->last_append_time_ms, report);
  const std::optional<backup::Backup> older = LoadOlderBackup(request, head.cluster_id(), report);
  if (older.has_value()) {
    PreferNewerBackup(*older, *log, report);
  }
  MergeSpans(log->epochs, *history.mutable_kafka_history()->mutable_epochs());
  *report.mutable_epochs() = history.kafka_history().epochs();
  report.set_first_epoch(
      FirstEpochAfter(log->end.epoch, /*is_recovery=*/true).value_or(Epoch(0)).value());
  KraftState& state = log->state;
  SkipUnfetchedChanges(state, report);
  const ControllerProperties properties = PropertiesInLog(request, state, report);
  *head.mutable_kraft_source() = DescribeSource(KraftVoters(state, properties), state, {}, report);
  head.mutable_kraft_source()->set_is_recovery(true);
  for (const auto& [id, broker] : state.brokers) {
    if (!broker.fenced) {
      report.add_unfenced_broker_ids(id);
    }
  }
  ImportChoices choices = request.choices;
  if (!state.configs[{kBrokerResource, ""}].contains(kMinInsyncReplicas)) {
    choices.min_insync_replicas = 0;
  }
  ImportBuilder builder{*log, properties, choices, report};
  ImportCluster(builder);
  ImportSettings(builder);
  if (report.obstacles().empty()) {
    builder.Add(history);
    AddControllerMetadata(older.has_value() ? &*older : nullptr, builder);
    WriteBackup(std::move(head), builder.Image(), result);
  }
  return result;
}

// Adds the metadata of `log` to the report, and writes the backup unless there is an obstacle.
void ImportLog(const KraftDirectory& directory, const KraftLog& log,
               const ControllerProperties& properties, const ImportRequest& request,
               ImportResult& result) {
  v1::KafkaImportReport& report = result.report;
  v1::BackupHead head = HeadOf(directory, request.now_ms, report);
  *head.mutable_kraft_source() =
      DescribeSource(KraftVoters(log.state, properties), log.state, properties, report);
  if (!log.state.voters.has_value() && !properties.is_combined) {
    report.add_notes(fmt::format(
        "The first of every broker's controller.listener.names must be {}. KRaft's static quorum "
        "accepts any name, but Kvorum announces the voters only under this one, and a broker with "
        "another is fenced at the next failover.",
        properties.listener_name));
  }
  ImportBuilder builder{log, properties, request.choices, report};
  ImportCluster(builder);
  ImportSettings(builder);
  if (report.obstacles().empty()) {
    result.image = builder.Image();
    WriteBackup(std::move(head), result.image, result);
    result.backup_bytes = result.backup.size();
  }
  if (request.is_check) {
    result.backup.clear();
  }
}

// Gives a log without metadata the records that KRaft's first leader would append. Returns
// Unimplemented if they come from a newer Kafka.
absl::Status AdoptProposal(const KraftDirectory& directory, KraftLog& log) {
  KVORUM_RETURN_IF_ERROR(log.proposal_status);
  if (!log.proposal.features.contains(kMetadataVersionFeature)) {  // formatted before Kafka 4.4
    const std::filesystem::path path = directory.path / "bootstrap.checkpoint";
    KVORUM_ASSIGN_OR_RETURN(const std::string bytes, ReadConfigFile(path));
    KraftLogReader reader(Depth::kRecords);
    KVORUM_RETURN_IF_ERROR(reader.ReadSnapshot(path, {Offset(0), Epoch(0)}, bytes));
    KraftLog bootstrap = reader.Finish();
    KVORUM_RETURN_IF_ERROR(bootstrap.proposal_status);
    log.proposal = std::move(bootstrap.proposal);
  }
  for (const auto& [name, level] : log.proposal.features) {
    const KafkaFeature* feature = FindKafkaFeature(FromKafkaFeatureName(name));
    if (name != kKraftVersionFeature && (feature == nullptr || level > feature->max_level())) {
      return absl::UnimplementedError(
          fmt::format("Kvorum does not support level {} of feature {}", level, ShownText(name)));
    }
  }
  log.proposal.voters = std::move(log.state.voters);
  log.state = std::exchange(log.proposal, {});
  log.end.offset = std::max(log.end.offset, Offset(1));  // an image with records cannot end at 0
  return absl::OkStatus();
}

void ReportProposal(const absl::Status& status, ImportResult& result) {
  if (!absl::IsUnimplemented(status) || result.end.offset > Offset(0)) {
    AddObstacle(result.report, fmt::format("The log has no metadata, and {}.", MessageOf(status)),
                "Format the directory again with kafka-storage.");
    return;
  }
  result.founding_obstacle = fmt::format(
      "A newer Kafka has formatted this directory ({}), so it can join a cluster but not found "
      "one. For a new cluster, format it again with --release-version {}",
      MessageOf(status), kKafkaReleases.back());
  result.report.add_notes(result.founding_obstacle + ".");
}

}  // namespace

ImportResult ImportOwnDirectory(const ControllerFile& file, bool is_check, int64_t now_ms) {
  ImportResult result;
  v1::KafkaImportReport& report = result.report;
  const ControllerProperties properties =
      ReviewProperties(file.properties, ReviewPurpose::kStart, report);
  report.mutable_notes()->Add(file.settings.warnings.begin(), file.settings.warnings.end());
  absl::StatusOr<KraftDirectory> directory = OpenKraftDirectory(file.metadata_dir);
  if (!directory.ok()) {
    AddObstacle(report, MessageOf(directory.status()) + ".",
                fmt::format("Correct metadata.log.dir or log.dirs in {}. Format the directory with "
                            "kafka-storage only if this is a new controller.",
                            file.path));
    return result;
  }
  if (directory->node_id != file.node_id) {
    AddObstacle(report,
                fmt::format("{} belongs to node {}, but node.id is {} in {}.", file.metadata_dir,
                            directory->node_id, file.node_id, file.path),
                "Correct node.id or the directory.");
  }
  // Kafka 4.0 formats the directory of a static quorum without a log.
  std::error_code error;
  std::optional<KraftLog> log =
      std::filesystem::exists(directory->path / "__cluster_metadata-0", error) || error
          ? ReadOrReport(*directory, Depth::kRecords, report)
          : KraftLog{.end = {Offset(0), Epoch(0)}};
  if (!log.has_value()) {
    return result;
  }
  report.mutable_notes()->Add(log->notes.begin(), log->notes.end());
  ListDirectory({*directory, {.end = log->end}}, /*is_chosen=*/true, report);
  result.directory = *directory;
  result.end = log->end;
  result.voters = KraftVoters(log->state, properties);
  result.is_dynamic_quorum = log->state.voters.has_value() || properties.static_voters.empty();
  if (!log->state.features.contains(kMetadataVersionFeature)) {
    if (const absl::Status status = AdoptProposal(*directory, *log); !status.ok()) {
      ReportProposal(status, result);
      return result;
    }
  } else if (result.voters.empty()) {
    AddObstacle(report, kNoStaticVoters, fmt::format("Set it in {}.", file.path));
  }
  ImportLog(*directory, *log, properties,
            {.choices = {.keeps_file = true}, .is_check = is_check, .now_ms = now_ms}, result);
  return result;
}

ImportResult ImportKraft(const ImportRequest& request) {
  if (request.is_recovery) {
    return RecoverFromBrokers(request);
  }
  ImportResult result;
  v1::KafkaImportReport& report = result.report;
  const absl::StatusOr<Properties> file = ReadPropertiesFile(request.properties_file);
  if (!file.ok()) {
    AddObstacle(report, MessageOf(file.status()) + ".",
                "Give --config the properties file of a controller.");
    return result;
  }
  const ControllerProperties properties = ReviewProperties(*file, ReviewPurpose::kImport, report);
  const std::vector<ScannedDirectory> scanned = ScanDirectories(request, report);
  const std::optional<KraftLog> log = ReadMostComplete(scanned, report);
  if (!log.has_value()) {
    return result;
  }
  const std::vector<v1::KafkaVoter> voters = KraftVoters(log->state, properties);
  if (voters.empty()) {
    AddObstacle(report, kNoStaticVoters, "Give --config the file that the controllers run with.");
  } else if (!request.is_check) {
    CheckMajority(voters, scanned, report);
  }
  ImportLog(scanned.front().directory, *log, properties, request, result);
  return result;
}

}  // namespace kvorum::kafka
