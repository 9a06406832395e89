#pragma once

#include <cstdint>
#include <vector>

#include "server/metadata/brokers/brokers_image.h"
#include "server/metadata/topics/partition_list.h"

namespace kvorum {

// Placement considers only this many existing partitions of a topic, which bounds its time.
inline constexpr int32_t kRecentPartitions = 4'096;

// Changes the new `partitions` of a topic so that the `candidates` have equal numbers of its
// replicas, as far as the spread over racks allows. Stripes alone are uneven if a partition has
// several replicas in one rack, or if the racks differ in size. Earlier candidates win ties.
// `before` has the topic's existing partitions. REQUIRES: the candidates and the brokers of
// `partitions` are registered.
void LevelReplicas(const PartitionList& before, const BrokersImage& brokers,
                   const std::vector<BrokerId>& candidates, std::vector<BrokerList>& partitions);

}  // namespace kvorum
