#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "server/metadata/metadata_image.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// The state of a running node that the controller's life cycle depends on.
struct MemberFacts {
  raft::RaftDescription raft;
  bool is_ready = false;  // it has caught up with a leader that has its majority
  Offset applied_end;
  uint64_t client_state_hash = 0;
  std::shared_ptr<const MetadataImage> final_image;  // set if the cluster was handed back
  SharedImage<ConfigsImage> configs;
  bool inherits_vote = false;  // see Promotions
};

// Returns a hash of everything that clients can write. Brokers' registrations do not count.
inline uint64_t ClientStateHash(const MetadataImage& image) {
  return image.topics().by_id.size() + image.configs().state_hash + image.quotas().state_hash +
         image.acls().state_hash + image.credentials().state_hash + image.entries().state_hash +
         image.blocks().state_hash + image.policies().state_hash + image.balance().state_hash +
         image.store().limits.size();
}

}  // namespace kvorum
