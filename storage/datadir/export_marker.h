#pragma once

#include <string>

#include "absl/status/status.h"

// Marks a data directory whose cluster has moved to KRaft, so that two quorums never serve the same
// brokers. All functions block.
namespace kvorum {

absl::Status MarkExported(const std::string& data_dir);
// Succeeds also if the directory is not marked.
absl::Status UnmarkExported(const std::string& data_dir);
// Returns FailedPrecondition if the directory is marked.
absl::Status CheckNotExported(const std::string& data_dir);

}  // namespace kvorum
