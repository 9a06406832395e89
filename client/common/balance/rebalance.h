#pragma once

#include <vector>

#include "client/common/balance/layout.h"

namespace kvorum::balance {

// Chooses better destinations for the copies that repairs have planned, and adds no copy.
void SpreadPlannedCopies(Layout& layout);

// Spreads partitions over the racks, brings each broker to its share of each topic and of all
// bytes, and relieves full disks. Adds the goals that it misses to `shortfalls`.
// REQUIRES: the cluster requests a rebalance.
void Rebalance(Layout& layout, std::vector<Shortfall>& shortfalls);

}  // namespace kvorum::balance
