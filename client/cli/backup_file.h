#pragma once

#include <string>
#include <vector>

#include "client/cli/backup_inspector.h"
#include "client/status.h"

namespace kvorum::client::cli {

// Reads and replays a backup with the code that controllers use. `path` is a file, a pipe, or "-"
// for standard input. Only a file is read twice. If `pieces` is not null, it receives the bytes.
Result<InspectedBackup> ReadBackup(const BackupInspector& inspector, const std::string& path,
                                   std::vector<std::string>* pieces = nullptr);

// Formats the summary as human-readable lines.
std::string SummaryText(const v1::BackupSummary& summary);

}  // namespace kvorum::client::cli
