#include "server/kafka/migration/import.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>
#include <tuple>
#include <utility>

#include "absl/strings/ascii.h"
#include "server/backup/backup.h"
#include "server/backup/backup_writer.h"
#include "server/base/check.h"
#include "server/base/errors.h"
#include "server/kafka/migration/findings.h"
#include "server/kafka/migration/kraft_directory.h"
#include "server/kafka/migration/recovery.h"
#include "server/kafka/view/names.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/request_checks.h"

namespace kvorum::kafka {
namespace {

using Depth = KraftLogReader::Depth;

constexpr size_t kMaxKraftClusterIdBytes = 64;

// A directory whose checksums are valid.
struct ScannedDirectory {
  KraftDirectory directory;
  OffsetAndEpoch end;
};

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
    } else if (const auto log = ReadOrReport(*directory, Depth::kChecksums, report)) {
      scanned.push_back({*directory, log->end});
    }
  }
  std::stable_sort(scanned.begin(), scanned.end(), [](const auto& a, const auto& b) {
    return std::tie(a.end.epoch, a.end.offset) > std::tie(b.end.epoch, b.end.offset);
  });
  for (const ScannedDirectory& one : scanned) {
    v1::KafkaImportReport::Directory& shown = *report.add_directories();
    shown.set_path(one.directory.path.string());
    shown.set_node_id(one.directory.node_id);
    shown.set_end_offset(one.end.offset.value());
    shown.set_last_epoch(one.end.epoch.value());
    shown.set_is_chosen(&one == &scanned.front());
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
      return one.directory.node_id == voter.node_id() && one.end.offset > Offset(0) &&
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
    if (state.brokers.contains(voter.node_id())) {
      AddObstacle(report,
                  fmt::format("Node {} is both a broker and a controller.", voter.node_id()),
                  "Move the quorum to dedicated controllers first.");
    }
  }
  return source;
}

void CheckKraftClusterId(const std::string& id, v1::KafkaImportReport& report) {
  constexpr char kAllowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-";
  if (id.size() > kMaxKraftClusterIdBytes || id.find_first_not_of(kAllowed) != std::string::npos) {
    AddObstacle(report,
                fmt::format("The cluster id {} is not 1 to {} letters, digits, '_' and '-'.",
                            ShownText(id), kMaxKraftClusterIdBytes),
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
  return {.listener_name = name, .uses_authorization = true, .has_remote_storage = true};
}

ImportResult RecoverFromBrokers(const ImportRequest& request) {
  ImportResult result;
  v1::KafkaImportReport& report = result.report;
  const std::vector<ScannedDirectory> scanned = ScanDirectories(request, report);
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
    AddControllerMetadata(older.has_value() ? &*older : nullptr, builder);
    WriteBackup(std::move(head), builder.Image(), result);
  }
  return result;
}

}  // namespace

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
  v1::BackupHead head = HeadOf(scanned.front().directory, request.now_ms, report);
  const std::vector<v1::KafkaVoter> voters = KraftVoters(log->state, properties);
  *head.mutable_kraft_source() = DescribeSource(voters, log->state, properties, report);
  if (voters.empty()) {
    AddObstacle(report, "The quorum is static, but controller.quorum.voters is not set.",
                "Give --config the file that the controllers run with.");
  } else if (!request.is_check) {
    CheckMajority(voters, scanned, report);
  }
  ImportBuilder builder{*log, properties, request.choices, report};
  ImportCluster(builder);
  ImportSettings(builder);
  if (report.obstacles().empty()) {
    WriteBackup(std::move(head), builder.Image(), result);
  }
  if (request.is_check) {
    result.backup.clear();
  }
  return result;
}

}  // namespace kvorum::kafka
