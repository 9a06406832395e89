#pragma once

#include <vector>

#include "kvorum/v1/broker.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// Returns the partitions in `sets` that exist in an exclusive topic of that size.
std::vector<PartitionKey> ResolvePartitions(
    const MetadataImage& image, const google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets);

// Appends a partition to `sets`. The partitions of one topic must be added in sequence.
void AddToPartitionSets(const Topic& topic, int32_t index,
                        google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets);

}  // namespace kvorum
