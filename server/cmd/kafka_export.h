#pragma once

#include <string>
#include <vector>

#include "kvorum/v1/kafka.pb.h"

namespace kvorum {

struct KafkaExportOptions {
  std::vector<std::string> data_dirs;
  std::string output_dir;
  std::string initial_controllers;  // as kafka-storage takes them
  bool is_static_quorum = false;
  v1::HandBackOverrides overrides;
};

// Implements `kvorumd kafka export` and returns its exit code.
int KafkaExport(const KafkaExportOptions& options);

// Implements `kvorumd kafka cancel-export`, which lets the directories start again.
int CancelKafkaExport(const std::vector<std::string>& data_dirs);

}  // namespace kvorum
