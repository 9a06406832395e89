#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/cli/backup_inspector.h"
#include "client/cli/cli.h"
#include "kvorum/v1/cluster.pb.h"

namespace kvorum::client::cli {

// The controllers in --endpoints, and the request that each of them receives.
struct RestoreTarget {
  std::vector<std::string> endpoints;
  v1::InitializeRequest cluster;
  bool is_begun = false;            // an earlier run has restored this backup on some of them
  bool has_unused_cluster = false;  // which the controllers have founded automatically
};

// The bytes of a backup. They are held in memory because a pipe can be read only once.
using BackupPieces = std::vector<std::string>;

// Checks that every controller can be restored from `backup`, and changes nothing.
Result<RestoreTarget> FindRestoreTarget(const CommandContext& context,
                                        const InspectedBackup& backup, bool trusts_backup);

// Sends the backup to all controllers of the target, and waits until they have acted on it.
std::optional<CallError> SendBackup(const CommandContext& context, const RestoreTarget& target,
                                    const BackupPieces& file);

}  // namespace kvorum::client::cli
