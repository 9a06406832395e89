#pragma once

#include <vector>

#include "client/common/balance/layout.h"

namespace kvorum::balance {

// Returns true if `replicas` include a leaving broker or differ from the requested factor.
bool NeedsRepair(const Layout& layout, const Partition& partition, const Replicas& replicas);

// Takes the targets off lost and removed brokers, and gives them their replication factors. Returns
// the partitions for which that is not possible now.
std::vector<Blocked> Repair(Layout& layout);

}  // namespace kvorum::balance
