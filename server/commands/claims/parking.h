#pragma once

#include <set>
#include <string_view>

#include "server/metadata/metadata_image.h"

namespace kvorum {

// Returns the numbers in a value of the config parked.partitions. It ignores other items.
std::set<int32_t> ParsePartitionIndexes(std::string_view list);

// Returns the partitions of an exclusive topic that no node may serve.
std::set<int32_t> ParkedPartitions(const MetadataImage& image, const Topic& topic);

// Returns the config parked.by.controller. A member that is not parked has just been released.
std::set<int32_t> ParkedByController(const MetadataImage& image, const Topic& topic);

}  // namespace kvorum
