#pragma once

#include <set>
#include <string_view>

#include "server/metadata/metadata_image.h"

namespace kvorum {

// Returns the numbers in a value of the config parked.partitions. It ignores other items.
std::set<int32_t> ParsePartitionIndexes(std::string_view list);

// Returns the partitions of an exclusive topic that an operator has taken out of service.
std::set<int32_t> ParkedByOperator(const MetadataImage& image, const Topic& topic);

}  // namespace kvorum
