#pragma once

#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Adapts partitions to the min.insync.replicas and the election rules that `records` put into
// effect, by inserting partition changes before them. Returns true if it inserted any. The result
// can then exceed one batch, and every prefix of it is a valid state.
bool PrependPartitionUpdates(const MetadataImage& image, std::vector<v1::MetadataRecord>& records);

}  // namespace kvorum
