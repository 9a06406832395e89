#pragma once

#include <chrono>

#include "server/controller/balance/balance_view.h"

namespace kvorum::controller {

inline constexpr Duration kMoveStallTimeout = std::chrono::minutes(10);
inline constexpr Duration kStalledMoveBackoff = std::chrono::minutes(30);
inline constexpr Duration kAbsentDestinationTimeout = std::chrono::minutes(5);

// Measures the progress of a stored move, and cancels it in `round` if it cannot succeed. Returns
// false, and adds a problem to the status, if the move waits for a broker.
bool FollowMove(const BalanceInput& input, const BalanceView& view, const BalanceMove& move,
                BalanceRound& round);

}  // namespace kvorum::controller
