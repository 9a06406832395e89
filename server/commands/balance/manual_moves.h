#pragma once

#include "absl/status/status.h"
#include "kvorum/v1/balance.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Adds an operator's throttled reassignments to the moves in `state`. Balancing starts them and
// manages their throttles, but neither delays nor cancels them.
absl::Status AddManualMoves(const CommandContext& context,
                            const v1::BalanceChange::Reassign& request, v1::BalanceRecord& state);

}  // namespace kvorum
