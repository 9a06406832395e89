#pragma once

#include "kvorum/v1/overview.pb.h"
#include "server/admin/inventory.h"
#include "server/base/ids.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// Builds an overview from the local state of `runner`'s node. The data on brokers and partitions is
// complete only on the leader. Blocks for at most about two seconds and omits results that arrive
// later. It costs the node loop as much as a scrape, because partitions are scanned on the calling
// thread.
v1::GetOverviewResponse MakeOwnOverview(NodeRunner& runner, NodeId self, InventoryAccess access);

}  // namespace kvorum
