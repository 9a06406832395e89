#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "kvorum/v1/backup.pb.h"
#include "server/kafka/kraft_files/kraft_directory.h"
#include "server/kafka/kraft_files/kraft_log.h"

namespace kvorum::kafka {

// A directory whose checksums are valid. The records of its log were not replayed.
struct ScannedDirectory {
  KraftDirectory directory;
  KraftLog log;
};

// Compares the contents of brokers' copies, because the positions of different histories say
// nothing about which is newer. `copies` is not empty, and has the highest position first, like the
// directories in `report`. Afterwards it holds the copies of one history, most complete first.
//
// That is the history of broker `chosen`, and the brokers of other histories are excluded in the
// report. Without `chosen`, a second history is an obstacle. Returns the ancestry, and the refusals
// of the excluded copies. It blocks to read files.
v1::KafkaHistoryRecord KeepOneHistory(std::optional<int32_t> chosen,
                                      std::vector<ScannedDirectory>& copies,
                                      v1::KafkaImportReport& report);

}  // namespace kvorum::kafka
