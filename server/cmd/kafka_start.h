#pragma once

#include <string>
#include <vector>

// The commands that work on a KRaft controller's own properties file and directory. Each returns
// the exit code.
namespace kvorum {

struct KafkaFileOptions {
  std::string path;
  std::vector<std::string> overrides;     // KEY=VALUE
  bool json = false;                      // for the check
  std::vector<std::string> broker_files;  // likewise
  bool until_kraft = false;               // for the start
};

// Prints the obstacles to a take-over, and changes nothing.
int KafkaCheck(const KafkaFileOptions& options);

// Serves in place of the KRaft controller until SIGTERM or SIGINT.
int KafkaStart(const KafkaFileOptions& options);

// Lets KRaft start from the directory of a stopped controller, if the other controllers run KRaft.
int KafkaRelease(const KafkaFileOptions& options);

}  // namespace kvorum
