#pragma once

#include <set>

#include "server/controller/balance/balance_round.h"

namespace kvorum::controller {

// Returns the brokers whose replicas healing replaces now. Updates `round.memory.last_alive`, and
// explains in `round.status` why healing waits.
std::set<BrokerId> FindLostBrokers(const BalanceInput& input, BalanceRound& round);

}  // namespace kvorum::controller
