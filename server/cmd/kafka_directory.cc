#include "server/cmd/kafka_directory.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <filesystem>
#include <memory>
#include <optional>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/cmd/print.h"
#include "server/kafka/kraft_files/kraft_directory.h"
#include "server/kafka/properties/controller_file.h"
#include "server/kafka/properties/property_values.h"

namespace kvorum {
namespace {

// The defaults of the common Kafka images. A new controller gets the first.
constexpr std::array kImageDirectories = {"/var/lib/kafka/data", "/tmp/kafka-logs",
                                          "/bitnami/kafka/data", "/opt/kafka/data"};

struct KafkaDirectoryFlags {
  std::string path;
  std::vector<std::string> overrides;
  std::string cluster_id;
};

// Returns nullopt only if the directory is known not to be formatted.
absl::StatusOr<std::optional<kafka::KraftDirectory>> FindFormatted(const std::string& directory) {
  const std::filesystem::path file = std::filesystem::path(directory) / "meta.properties";
  struct stat info{};
  if (::stat(file.c_str(), &info) == 0) {
    KVORUM_ASSIGN_OR_RETURN(const kafka::KraftDirectory opened,
                            kafka::OpenKraftDirectory(directory));
    return std::optional(opened);
  }
  if (errno != EACCES) {
    return std::optional<kafka::KraftDirectory>();
  }
  std::filesystem::path visible = file;
  while (visible.has_relative_path() && ::stat(visible.c_str(), &info) != 0) {
    visible = visible.parent_path();
  }
  return InvalidRequest(
      fmt::format("user {} cannot look into {}, which may hold this node's data. Run the container "
                  "as its owner, user {}",
                  ::geteuid(), visible.string(), info.st_uid));
}

// Formatting next to the real data would create an empty cluster with the old id.
absl::Status CheckNoDataElsewhere(const std::string& directory, const std::string& node_id) {
  for (const char* candidate : kImageDirectories) {
    KVORUM_ASSIGN_OR_RETURN(const auto found, FindFormatted(candidate));
    if (found.has_value() && std::to_string(found->node_id) == node_id) {
      return InvalidRequest(
          fmt::format("{0} is not formatted, but {1} has the data of node {2}. Set "
                      "KAFKA_LOG_DIRS={1}, or move that data aside",
                      directory, candidate, node_id));
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> SearchImageDirectories() {
  std::vector<std::string> formatted;
  for (const char* candidate : kImageDirectories) {
    KVORUM_ASSIGN_OR_RETURN(const auto found, FindFormatted(candidate));
    if (found.has_value()) {
      formatted.emplace_back(candidate);
    }
  }
  if (formatted.size() > 1) {
    return InvalidRequest(
        fmt::format("several directories have a meta.properties: {}. Set KAFKA_LOG_DIRS to the one "
                    "that KRaft uses",
                    fmt::join(formatted, " ")));
  }
  return formatted.empty() ? kImageDirectories.front() : formatted.front();
}

absl::Status PrintKafkaDirectory(const KafkaDirectoryFlags& flags) {
  KVORUM_ASSIGN_OR_RETURN(const kafka::Properties properties,
                          kafka::LoadProperties(flags.path, flags.overrides));
  const auto get = [&properties](const char* key) { return kafka::PropertyOr(properties, key); };
  if (const std::string roles = get("process.roles");
      roles.empty() || roles.find("broker") != std::string::npos) {
    return InvalidRequest(
        "process.roles (KAFKA_PROCESS_ROLES) must be controller, because this image has no broker. "
        "Keep Kafka's image for brokers. To separate combined nodes, see docs/kafka/migration.md");
  }
  const bool is_configured = !(get("metadata.log.dir") + get("log.dirs") + get("log.dir")).empty();
  KVORUM_ASSIGN_OR_RETURN(const std::string directory, is_configured
                                                           ? kafka::MetadataDirOf(properties)
                                                           : SearchImageDirectories());
  if (directory.find("${") != std::string::npos) {
    return InvalidRequest(fmt::format(
        "the metadata directory {} needs a config provider that config.providers does not list",
        directory));
  }
  KVORUM_ASSIGN_OR_RETURN(const auto formatted, FindFormatted(directory));
  if (!formatted.has_value()) {
    KVORUM_RETURN_IF_ERROR(CheckNoDataElsewhere(
        directory, kafka::PropertyOr(properties, "node.id", get("broker.id"))));
  } else if (!flags.cluster_id.empty() && flags.cluster_id != formatted->cluster_id) {
    return InvalidRequest(
        fmt::format("CLUSTER_ID is {}, but {}/meta.properties has cluster.id={}. Correct the "
                    "variable, or mount the right volume",
                    flags.cluster_id, directory, formatted->cluster_id));
  }
  Print("{} {}\n", is_configured ? "configured" : "chosen", directory);
  return absl::OkStatus();
}

}  // namespace

void AddKafkaDirectory(CLI::App& kafka, int& exit_code) {
  const auto flags = std::make_shared<KafkaDirectoryFlags>();
  CLI::App* command = kafka.add_subcommand(
      "directory",
      "Print the configured metadata directory, or choose it among those of Kafka's images");
  command->add_option("file", flags->path, "Read this properties file of a KRaft controller")
      ->required();
  command->add_option("--override", flags->overrides, "Set KEY=VALUE; can be repeated")
      ->allow_extra_args(false);
  command->add_option("--cluster-id", flags->cluster_id,
                      "Fail if the directory belongs to another cluster");
  command->callback([flags, &exit_code] { exit_code = ExitCodeOf(PrintKafkaDirectory(*flags)); });
}

}  // namespace kvorum
