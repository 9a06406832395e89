#pragma once

#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Returns the changes that adapt the partitions of `before` to the min.insync.replicas of `after`
// and, if `has_new_rules`, to its election rules. Both images must have the same partitions.
std::vector<v1::MetadataRecord> PartitionUpdates(const MetadataImage& before,
                                                 const MetadataImage& after, bool has_new_rules);

// Adapts partitions to the min.insync.replicas and the election rules that `records` put into
// effect, by inserting partition changes before them. Returns true if it inserted any. The result
// can then exceed one batch, and every prefix of it is a valid state.
bool PrependPartitionUpdates(const MetadataImage& image, std::vector<v1::MetadataRecord>& records);

}  // namespace kvorum
