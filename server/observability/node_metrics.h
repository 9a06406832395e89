#pragma once

#include <string_view>

#include "server/observability/metric_snapshot.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

// The states of a data directory. docs/concepts/glossary.md explains them.
inline constexpr std::string_view kDiskStates[] = {"sound", "waiting", "unborn", "quarantined",
                                                   "forgotten"};

// Adds the metrics of both loops of `runner` by posting a task to each. The metrics of a loop that
// does not respond within a second are omitted. Thread-safe.
void AddNode(NodeRunner& runner, MetricSnapshot& page);

}  // namespace kvorum
