#pragma once

#include "kvorum/v1/overview.pb.h"
#include "server/base/ids.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// What the node of `runner` knows by itself: of brokers and partitions all that matters if it
// leads. Blocks for a second or two at most; what is not answered by then is left out. On the
// node's loop it costs as much as a scrape; partitions are looked through on the calling thread.
v1::GetOverviewResponse MakeOwnOverview(NodeRunner& runner, NodeId self);

}  // namespace kvorum
