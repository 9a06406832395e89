#pragma once

#include <set>
#include <vector>

#include "absl/status/statusor.h"
#include "server/metadata/balance/balance_state.h"
#include "server/metadata/command.h"

// Turns the decisions of the planner into records. The planner has worked on an older image, so
// these functions validate each move again. Their cost is proportional to the number of moves.
namespace kvorum {

struct BalanceDecisions {
  std::vector<BalanceMove> new_moves;
  std::set<PartitionKey> cancels;
  std::set<Uuid> reached_factors;  // topic ids
  bool ends_rebalance = false;
};

// Returns one batch that stores new moves with their throttles, drops the moves and goals that have
// ended, and requests a rebalance if a new broker calls for it.
std::vector<v1::MetadataRecord> UpdateBalance(const CommandContext& context,
                                              const BalanceDecisions& decisions);

// Returns one batch that starts or reverts a stored move, or no records if neither is due.
absl::StatusOr<std::vector<v1::MetadataRecord>> AdvanceMove(const CommandContext& context,
                                                            const BalanceMove& move);

}  // namespace kvorum
