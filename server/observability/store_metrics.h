#pragma once

#include "server/metadata/metadata_image.h"
#include "server/observability/metric_snapshot.h"

namespace kvorum {

// Adds the use and the limits of the store and of each namespace.
void AddStoreMetrics(const MetadataImage& image, MetricSnapshot& page);

}  // namespace kvorum
