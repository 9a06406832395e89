#pragma once

#include <string_view>

#include "server/observability/metric_snapshot.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// What the disk of this node may do for the quorum.
inline constexpr std::string_view kDiskStates[] = {"sound", "waiting", "unborn", "quarantined",
                                                   "forgotten"};

// What both loops of `runner` say of themselves now, by a task on each; what a loop does not answer
// within a second is left out. Any thread.
void AddNode(NodeRunner& runner, MetricSnapshot& page);

}  // namespace kvorum
