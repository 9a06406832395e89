#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "client/cli/backup_inspector.h"
#include "client/status.h"

namespace kvorum::client::cli {

// Calls `take` with the bytes of a file, piece by piece, until it says false; "-": of standard
// input. Why it cannot be read; empty: it can.
std::string ReadInPieces(const std::string& path,
                         const std::function<bool(std::string_view piece)>& take);

// Reads and replays a backup, with the code by which controllers will. Errors name the file.
Result<InspectedBackup> ReadBackup(const BackupInspector& inspector, const std::string& path);

// Some lines for people.
std::string SummaryText(const v1::BackupSummary& summary);

}  // namespace kvorum::client::cli
