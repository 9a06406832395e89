#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/cli/import/dump.h"

namespace kvorum::client::cli {

// Maps the path of each ZooKeeper node to the number of its next sequential child.
using SequenceCounters = std::map<std::string, uint32_t>;

// Returns a node ROOT/ledgers/idgen/NEXT for each Pulsar cluster in a dump. Its value exceeds every
// number that the cluster's sequences have issued, and the Pulsar provider continues from it.
// ZooKeeper keeps these counters outside the nodes' data, so a plain copy would lose them.
std::vector<ForeignKey> PulsarSequenceNodes(const SequenceCounters& counters);

}  // namespace kvorum::client::cli
