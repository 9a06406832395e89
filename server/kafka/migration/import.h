#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kvorum/v1/backup.pb.h"
#include "server/kafka/migration/import_builder.h"

namespace kvorum::kafka {

struct ImportRequest {
  std::vector<std::string> directories;
  std::string properties_file;  // of one controller
  ImportChoices choices;
  // Accepts any one directory, even that of a running controller, and returns no backup.
  bool is_check = false;
  int64_t now_ms = 0;
  // The directories are brokers' copies of the log, and there is no properties file.
  bool is_recovery = false;
  std::string listener_name = {};              // for a recovery; if empty, it is taken from the log
  std::vector<std::string> older_backup = {};  // for a recovery, the pieces of a valid file or none
};

struct ImportResult {
  v1::KafkaImportReport report;
  std::string backup;  // the bytes of the file; empty for a check, or if there is an obstacle
};

// Turns the directories of KRaft controllers into a backup. Every failure is an obstacle in the
// report. It blocks, and writes nothing.
ImportResult ImportKraft(const ImportRequest& request);

}  // namespace kvorum::kafka
