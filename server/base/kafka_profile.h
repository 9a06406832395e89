#pragma once

#include <cstdint>
#include <string>

#include "server/base/crc32c.h"
#include "server/base/uuid.h"

namespace kvorum {

// A controller's membership settings from its Kafka files. It reaches the leader in each
// Fetch. See KafkaProfile in raft.proto.
struct KafkaProfile {
  // This is only a label for Kafka's tools. It survives the loss of Kvorum's subdirectory, so Raft
  // keeps an id of its own.
  Uuid directory_id;
  uint64_t static_voters_hash = 0;  // the sum of StaticVoterHash over controller.quorum.voters
  bool only_if_listed = false;      // restricts FetchRequest::asks_to_vote
};

inline uint64_t StaticVoterHash(int32_t node_id) { return Hash64(std::to_string(node_id), 0); }

}  // namespace kvorum
