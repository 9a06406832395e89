#pragma once

#include <vector>

#include "client/common/balance/layout.h"

namespace kvorum::balance {

// Returns the moves from the current replicas to the targets, in order of priority. A move takes
// away at most one replica that is in sync, and keeps the spread over the racks if the target does.
std::vector<Move> StepsToTargets(const Layout& layout);

}  // namespace kvorum::balance
