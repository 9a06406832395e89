#pragma once

#include "server/observability/metric_snapshot.h"

namespace kvorum {

// What the system says of this process and its release, under the names that every client library
// of Prometheus uses. What can't be read is left out. Any thread.
void AddProcess(MetricSnapshot& page);

}  // namespace kvorum
