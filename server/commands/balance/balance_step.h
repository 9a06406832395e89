#pragma once

#include <optional>
#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "server/commands/balance/balance_state.h"
#include "server/commands/common/command.h"

// Turns the decisions of the planner into records. The planner has worked on an older image, so
// these functions validate each move again. Their cost is proportional to the number of moves.
namespace kvorum {

struct BalanceDecisions {
  std::vector<BalanceMove> new_moves;
  std::set<PartitionKey> cancels;
  std::set<Uuid> reached_factors;             // topic ids
  std::vector<BalanceMove> leader_changes;    // these copy nothing, so they are not stored
  int64_t follower_traffic = 0;               // see SyncThrottles
  std::optional<v1::BalanceOutcome> outcome;  // a result other than pending ends the rebalance
};

// Returns true if `move` is still safe and useful. REQUIRES: it has not started.
bool MayStartMove(const MetadataImage& image, const BalanceMove& move, const Partition& partition);

// Returns the records that reassign the partition of `move`. An empty `target` cancels instead.
absl::StatusOr<std::vector<v1::MetadataRecord>> ReassignForMove(const CommandContext& context,
                                                                const BalanceMove& move,
                                                                const BrokerList& target);

// Returns one batch that stores new moves with their throttles, drops the moves and goals that have
// ended, and requests a rebalance if a new broker calls for it.
std::vector<v1::MetadataRecord> UpdateBalance(const CommandContext& context,
                                              const BalanceDecisions& decisions);

// Returns one batch that starts or reverts a stored move, or no records if neither is due.
absl::StatusOr<std::vector<v1::MetadataRecord>> AdvanceMove(const CommandContext& context,
                                                            const BalanceMove& move);

// Returns the record that marks the running manual moves as started, if any is unmarked.
std::vector<v1::MetadataRecord> MarkStartedMoves(const CommandContext& context);

// Returns one batch that reorders the replicas of `changes` and elects their preferred leaders.
std::vector<v1::MetadataRecord> ChangeLeaders(const MetadataImage& image,
                                              const std::vector<BalanceMove>& changes);

}  // namespace kvorum
