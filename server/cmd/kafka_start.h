#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/kafka/properties/controller_file.h"

// The commands that work on a KRaft controller's own properties file and directory. Each command
// returns the exit code.
namespace kvorum {

// Makes the launcher of the image layer start Kvorum.
inline constexpr char kEnabledVariable[] = "KVORUM_ENABLED";

struct KafkaFileOptions {
  std::string path;
  std::vector<std::string> overrides;     // KEY=VALUE
  bool json = false;                      // for the check
  std::vector<std::string> broker_files;  // likewise
  bool until_kraft = false;               // for the start
};

// Reads the controller's file, and applies the limits that hold for the whole process.
absl::StatusOr<kafka::ControllerFile> LoadForProcess(const KafkaFileOptions& options);

// Prints the obstacles to a take-over, and changes nothing.
int KafkaCheck(const KafkaFileOptions& options);

// Serves in place of the KRaft controller until SIGTERM or SIGINT.
int KafkaStart(const KafkaFileOptions& options);

// Lets KRaft start from the directory of a stopped controller, if the other controllers run KRaft.
int KafkaRelease(const KafkaFileOptions& options);

}  // namespace kvorum
