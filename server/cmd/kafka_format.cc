#include "server/cmd/kafka_format.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "client/common/text/value_parser.h"
#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/cmd/print.h"
#include "server/kafka/kraft_files/kraft_directory.h"
#include "server/kafka/kraft_files/kraft_format.h"
#include "server/kafka/properties/controller_file.h"
#include "server/kafka/properties/kafka_text.h"
#include "server/offline/format.h"
#include "storage/datadir/meta_properties.h"
#include "storage/datadir/small_file.h"

namespace kvorum {
namespace {

constexpr char kFormattedPartition[] = "/__cluster_metadata-0";

struct KafkaFormatFlags {
  std::string config;
  std::vector<std::string> overrides;
  std::string cluster_id;
  bool ignores_formatted = false;
  bool is_standalone = false;
  bool has_no_initial_controllers = false;
  std::string initial_controllers;
  kafka::KraftFormat format;
};

// Kafka's tools would take an id that starts with a hyphen for a flag.
Uuid RandomKafkaDirectoryId() {
  while (true) {
    const Uuid id = Uuid::Parse(RandomId()).value_or(Uuid());
    if (!kafka::KafkaIdText(id).starts_with('-')) {
      return id;
    }
  }
}

// Returns the metadata directory and then the other log directories, which KRaft wants formatted.
std::vector<std::string> KafkaDirectoriesOf(const kafka::ControllerFile& file) {
  const auto normal = [](const std::string& path) {
    std::error_code error;
    return (std::filesystem::absolute(path, error) / "").lexically_normal().parent_path().string();
  };
  std::vector<std::string> directories = {normal(file.metadata_dir)};
  const auto listed =
      file.properties.find(file.properties.contains("log.dirs") ? "log.dirs" : "log.dir");
  for (const std::string& path : SplitList(listed == file.properties.end() ? "" : listed->second)) {
    if (std::find(directories.begin(), directories.end(), normal(path)) == directories.end()) {
      directories.push_back(normal(path));
    }
  }
  return directories;
}

// Fails if a directory without meta.properties has more than an interrupted format leaves.
absl::Status CheckHoldsNoMetadata(const std::string& path) {
  std::error_code error;
  bool has_data = std::filesystem::exists(path + "/kvorum", error);
  for (std::filesystem::directory_iterator at(path + kFormattedPartition, error), end;
       !error && at != end; at.increment(error)) {
    has_data |=
        !at->path().filename().string().starts_with(kafka::SnapshotFileName({Offset(0), Epoch(0)}));
  }
  return has_data ? absl::FailedPreconditionError(fmt::format(
                        "{} holds metadata but no meta.properties; restore that file, or move the "
                        "contents of the directory aside",
                        path))
                  : absl::OkStatus();
}

// Returns true if `path` is not formatted yet, and an error if it must not be skipped or formatted.
absl::StatusOr<bool> NeedsKafkaFormat(const std::string& path, const KafkaFormatFlags& flags,
                                      const kafka::ControllerFile& file) {
  if (std::error_code error; !std::filesystem::exists(path + "/meta.properties", error) && !error) {
    KVORUM_RETURN_IF_ERROR(CheckHoldsNoMetadata(path));
    return true;
  }
  KVORUM_ASSIGN_OR_RETURN(const kafka::KraftDirectory stored, kafka::OpenKraftDirectory(path));
  if (stored.cluster_id != flags.cluster_id || stored.node_id != file.node_id) {
    return absl::FailedPreconditionError(fmt::format(
        "{}/meta.properties has cluster.id={} and node.id={}, but --cluster-id is {} and {} has "
        "node.id={}; correct them, or use another directory",
        path, stored.cluster_id, stored.node_id, flags.cluster_id, file.path, file.node_id));
  }
  if (!flags.ignores_formatted) {
    return absl::FailedPreconditionError(
        fmt::format("{} is already formatted; use --ignore-formatted to skip it", path));
  }
  return false;
}

absl::StatusOr<std::vector<v1::KafkaVoter>> InitialKafkaVoters(const KafkaFormatFlags& flags,
                                                               const kafka::ControllerFile& file) {
  const bool names_voters = flags.is_standalone || !flags.initial_controllers.empty();
  if (!file.static_voters.empty() && names_voters) {
    return InvalidRequest(fmt::format(
        "{} sets controller.quorum.voters, so omit --standalone and --initial-controllers",
        file.path));
  }
  if (file.static_voters.empty() && !names_voters && !flags.has_no_initial_controllers) {
    return InvalidRequest(
        fmt::format("{} does not set controller.quorum.voters, so give --standalone, "
                    "--initial-controllers or --no-initial-controllers",
                    file.path));
  }
  std::vector<v1::KafkaVoter> voters;
  if (flags.is_standalone) {
    v1::KafkaVoter& self = voters.emplace_back();
    self.set_node_id(file.node_id);
    self.set_host(file.listeners.front().advertised.host);
    self.set_port(file.listeners.front().advertised.port);
    self.set_directory_id(RandomKafkaDirectoryId().ToBytes());
  } else if (names_voters) {
    auto parsed = kafka::ParseKafkaVoters(flags.initial_controllers, /*has_directory_ids=*/true);
    if (!parsed.ok()) {
      return InvalidRequest(fmt::format("--initial-controllers: {}", MessageOf(parsed.status())));
    }
    return parsed;
  }
  return voters;
}

absl::Status WriteKraftBootstrap(const std::string& path, const kafka::KraftBootstrap& bootstrap) {
  const std::string partition = path + kFormattedPartition;
  const std::string snapshot = partition + "/" + kafka::SnapshotFileName({Offset(0), Epoch(0)});
  if (bootstrap.voters_snapshot.empty()) {
    std::error_code ignored;
    std::filesystem::remove(snapshot, ignored);  // an interrupted format may have left it
  } else {
    KVORUM_RETURN_IF_ERROR(CreateDataDirectory(partition));
    KVORUM_RETURN_IF_ERROR(WriteFileAtOnce(partition, snapshot, bootstrap.voters_snapshot));
  }
  return WriteFileAtOnce(path, path + "/bootstrap.checkpoint", bootstrap.checkpoint);
}

absl::Status RunKafkaFormat(const KafkaFormatFlags& flags) {
  KVORUM_RETURN_IF_ERROR(CheckClusterId(flags.cluster_id));
  const auto file = kafka::LoadControllerFile(flags.config, flags.overrides);
  if (!file.ok()) {
    return InvalidRequest(MessageOf(file.status()));
  }
  const std::vector<std::string> directories = KafkaDirectoriesOf(*file);
  std::vector<std::string> unformatted;
  for (const std::string& path : directories) {
    KVORUM_ASSIGN_OR_RETURN(const bool needs_format, NeedsKafkaFormat(path, flags, *file));
    if (needs_format) {
      unformatted.push_back(path);
    }
  }
  // Start scripts keep the flags of their first start, which may name an old release.
  if (unformatted.empty()) {
    Print("{} is already formatted.\n", directories.front());
    return absl::OkStatus();
  }
  kafka::KraftFormat format = flags.format;
  KVORUM_ASSIGN_OR_RETURN(format.voters, InitialKafkaVoters(flags, *file));
  format.is_dynamic_quorum = file->static_voters.empty();
  format.listener_name = file->listeners.front().name;
  format.now_ms =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  KVORUM_ASSIGN_OR_RETURN(const kafka::KraftBootstrap bootstrap, EncodeKraftBootstrap(format));
  for (const std::string& path : unformatted) {
    Uuid directory_id = RandomKafkaDirectoryId();
    KVORUM_RETURN_IF_ERROR(CreateDataDirectory(path));
    if (path == directories.front()) {
      KVORUM_RETURN_IF_ERROR(WriteKraftBootstrap(path, bootstrap));
      for (const v1::KafkaVoter& voter : format.voters) {
        if (voter.node_id() == file->node_id) {
          directory_id = Uuid::FromBytes(voter.directory_id()).value_or(directory_id);
        }
      }
    }
    // This file is last, because it marks the directory as formatted.
    KVORUM_RETURN_IF_ERROR(WriteFileAtOnce(
        path, path + "/meta.properties",
        kafka::EncodeKraftMetaProperties(flags.cluster_id, file->node_id, directory_id)));
  }
  for (const std::string& path : unformatted) {
    Print("Formatted {} for node {} of cluster {}, with the features of Kafka {}.\n", path,
          file->node_id, flags.cluster_id, bootstrap.release);
  }
  return absl::OkStatus();
}

}  // namespace

void AddKafkaFormat(CLI::App& kafka, int& exit_code) {
  const auto flags = std::make_shared<KafkaFormatFlags>();
  CLI::App* command = kafka.add_subcommand(
      "format", "Prepare a new controller's directories, as `kafka-storage format` does");
  command->add_option("-c,--config", flags->config, "Read the controller's properties file")
      ->required();
  command->add_option("--override", flags->overrides, "Set a property: KEY=VALUE; can be repeated")
      ->allow_extra_args(false);
  command->add_option("-t,--cluster-id", flags->cluster_id, "Set the cluster id")->required();
  command->add_flag("-g,--ignore-formatted", flags->ignores_formatted,
                    "Skip directories that are already formatted for this node");
  CLI::Option* standalone = command->add_flag("-s,--standalone", flags->is_standalone,
                                              "Create a dynamic quorum with only this controller");
  CLI::Option* initial =
      command
          ->add_option("-I,--initial-controllers", flags->initial_controllers,
                       "Create a dynamic quorum of these voters: ID@HOST:PORT:DIRECTORY_ID,...")
          ->excludes(standalone);
  command
      ->add_flag("-N,--no-initial-controllers", flags->has_no_initial_controllers,
                 "Prepare to join an existing dynamic quorum")
      ->excludes(standalone, initial);
  command->add_option("-r,--release-version", flags->format.release,
                      "Enable the features of this Kafka release, which older brokers cannot "
                      "join: 4.0 to 4.4 [4.0]");
  command
      ->add_option("-f,--feature", flags->format.features,
                   "Set the level of a feature: NAME=LEVEL; can be repeated")
      ->allow_extra_args(false);
  command
      ->add_option("-S,--add-scram", flags->format.scram_users,
                   "Add a user: SCRAM-SHA-256=[name=USER,password=PASSWORD]; can be repeated")
      ->allow_extra_args(false);
  command->callback([flags, &exit_code] { exit_code = ExitCodeOf(RunKafkaFormat(*flags)); });
}

}  // namespace kvorum
