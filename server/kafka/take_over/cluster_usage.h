#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "server/bootstrap/member_facts.h"

namespace kvorum {

enum class ClusterUsage : uint8_t { kUnknown, kUnused, kUsed };

// Returns whether a member holds anything that clients have written. `unused_hash` is the
// ClientStateHash of the first state, if the controllers have founded the cluster themselves.
inline ClusterUsage UsageOf(const MemberFacts& facts, std::optional<uint64_t> unused_hash) {
  // After a restart, the image lacks the end of the log until a leader has committed it again.
  // Records that arrived later do not count, because a recovery that this member has already
  // allowed stops the leader that would commit them.
  if (facts.applied_end < std::min(facts.raft.recovered_end_offset, facts.raft.log_end.offset)) {
    return ClusterUsage::kUnknown;
  }
  return facts.applied_end == Offset(0) || facts.client_state_hash == unused_hash
             ? ClusterUsage::kUnused
             : ClusterUsage::kUsed;
}

}  // namespace kvorum
