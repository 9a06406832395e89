#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kvorum/v1/backup.pb.h"
#include "server/kafka/kraft_files/import_builder.h"
#include "server/kafka/kraft_files/kraft_directory.h"
#include "server/kafka/properties/controller_file.h"
#include "server/metadata/metadata_image.h"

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
  std::optional<int32_t> history_of = {};      // for a recovery; see KeepOneHistory
};

struct ImportResult {
  v1::KafkaImportReport report;
  std::string backup;  // the bytes of the file; empty for a check, or if there is an obstacle
  // Only ImportOwnDirectory sets the following. It does so even if there is an obstacle, unless the
  // directory cannot be read.
  std::optional<KraftDirectory> directory = {};
  OffsetAndEpoch end = {};  // of KRaft's log; offset 0 of epoch 0 in a freshly formatted directory
  // The newest voter set in the log, else the static voters, which have no directory ids. It is
  // empty in a directory that was formatted to join a dynamic quorum.
  std::vector<v1::KafkaVoter> voters = {};
  bool is_dynamic_quorum = false;
  std::shared_ptr<const MetadataImage> image = nullptr;  // null if there is an obstacle
  size_t backup_bytes = 0;                               // also for a check
  // Set if a newer Kafka has formatted the empty directory. It can join a cluster, or receive a
  // recovery, but there is no image from which it could found one.
  std::string founding_obstacle = {};
};

// Turns the directories of KRaft controllers into a backup. Every failure is an obstacle in the
// report. It blocks, and writes nothing.
ImportResult ImportKraft(const ImportRequest& request);

// Like ImportKraft, for the one directory of a controller that starts from `file`. It checks
// neither the majority nor Kafka's lock, so the caller must hold that lock unless `is_check`. A
// directory without metadata yields the features and users that `kafka-storage format` proposed,
// in a backup that ends at offset 1 or later.
ImportResult ImportOwnDirectory(const ControllerFile& file, bool is_check, int64_t now_ms);

}  // namespace kvorum::kafka
