#pragma once

#include <map>
#include <set>
#include <vector>

#include "server/metadata/claims/node_reports.h"
#include "server/metadata/topics/partition_change.h"

namespace kvorum {

// The partitions of one topic that each broker has recently failed to open.
using DeclinedPartitions = std::map<BrokerId, std::set<int32_t>>;

// The leader's soft state that affects the assignment of one topic.
struct AssignmentHints {
  DeclinedPartitions declined;
  NodeReports reports = NodeReports();
  bool delays_levelling = false;  // only partitions that cannot stay are moved
};

// Returns the changes that spread an exclusive topic evenly over the nodes that serve it, with as
// few moves as possible (metadata rules X3, X6 and X7). They fit into one batch.
std::vector<v1::MetadataRecord> AssignOwners(const Topic& topic, const ActiveBrokers& active,
                                             const AssignmentHints& hints = {});

}  // namespace kvorum
