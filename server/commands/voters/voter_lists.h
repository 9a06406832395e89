#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "server/base/ids.h"

namespace kvorum {

// The controller.quorum.voters of one running controller. Only its hash reaches the leader.
struct VoterListReport {
  NodeId node_id;
  uint64_t hash = 0;  // KafkaProfile::static_voters_hash
  bool is_voter = false;
};

// Returns the node ids of the list that a static quorum follows (raft rule M9). A list qualifies if
// a voter and all controllers in it report it. Returns nullopt unless exactly one list qualifies.
std::optional<std::set<NodeId>> FindAgreedList(const std::vector<VoterListReport>& reports);

}  // namespace kvorum
