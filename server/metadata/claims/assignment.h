#pragma once

#include <map>
#include <set>
#include <vector>

#include "server/metadata/topics/partition_change.h"

namespace kvorum {

// The partitions of one topic that each broker has recently failed to open.
using DeclinedPartitions = std::map<BrokerId, std::set<int32_t>>;

bool Serves(const v1::LeaseRecord& lease, const Topic& topic);

// Returns the changes that spread an exclusive topic evenly over the active brokers that serve it,
// with as few moves as possible (metadata rule X3). They fit into one batch.
std::vector<v1::MetadataRecord> AssignOwners(const Topic& topic, const ActiveBrokers& active,
                                             const DeclinedPartitions& declined = {});

}  // namespace kvorum
