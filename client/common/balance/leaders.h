#pragma once

#include <vector>

#include "client/common/balance/layout.h"

namespace kvorum::balance {

// Reorders the targets so that the active brokers lead equal parts of each topic and of all writes.
// Without write rates, it evens out the number of leaders. Returns the goals that it misses.
std::vector<Shortfall> SpreadLeaders(Layout& layout);

}  // namespace kvorum::balance
