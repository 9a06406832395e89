#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/reassign/moves.h"

namespace kvorum::client::cli {

using PartitionStates = std::map<std::pair<std::string, int32_t>, v1::PartitionInfo>;

// Returns the partitions of at least the topics in `moves`, by topic and index. Missing topics are
// omitted.
Result<PartitionStates> ReadPartitions(const CommandContext& context,
                                       const std::vector<Move>& moves);

// Returns the first `limit` running reassignments of `topic`, or of all topics if it is empty.
Result<v1::ListPartitionReassignmentsResponse> ListReassignments(const CommandContext& context,
                                                                 const std::string& topic,
                                                                 int limit);

// Waits until none of `moves` is running, and prints the progress to standard error. Returns
// kConflict if a partition ends up on other replicas, and kTimedOut after an explicit --timeout.
ExitCode AwaitMoves(const CommandContext& context, const std::vector<Move>& moves);

}  // namespace kvorum::client::cli
