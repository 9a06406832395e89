#pragma once

#include "server/observability/metric_snapshot.h"

namespace kvorum {

// Adds the build version and the standard Prometheus process metrics. Values that cannot be read
// are omitted. Thread-safe.
void AddProcess(MetricSnapshot& page);

}  // namespace kvorum
