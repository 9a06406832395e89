#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "server/shards/node_reports.h"

namespace kvorum::shards {

// Returns the changes of the configs parked.partitions and parked.by.controller that add the
// partitions which `held_back` parks, and remove those which the controller no longer parks. `kept`
// are those that an operator has just parked too, so they stay (metadata rule X13).
std::vector<v1::MetadataRecord> UpdateParking(const MetadataImage& image, const Topic& topic,
                                              const HeldBackPartitions& held_back,
                                              const std::set<int32_t>& kept);

// Returns the crash counts in the config suspect.partitions, by partition.
std::map<int32_t, int> StoredSuspects(const MetadataImage& image, const Topic& topic);

// Returns the change of that config to `suspects`, or nullopt if it needs none.
std::optional<v1::MetadataRecord> UpdateSuspects(const MetadataImage& image, const Topic& topic,
                                                 const std::map<int32_t, int>& suspects);

}  // namespace kvorum::shards
