#pragma once

#include <cstdint>
#include <vector>

#include "absl/status/statusor.h"
#include "server/commands/common/command.h"

// Maintains KafkaClusterRecord.kraft_voters, which holds the kind of quorum and the directory ids
// that Kafka's tools and a hand-back use (metadata rule C17). The functions are pure.
namespace kvorum {

// Returns `cluster` with the addresses and directory ids that `voters` have reported. A voter that
// has not contacted this leader keeps its entry.
v1::MetadataRecord WithKraftVoters(const v1::KafkaClusterRecord& cluster,
                                   const std::vector<VoterLevels>& voters, bool is_static);

// Returns the record that makes the entries match `voters`, or none if they do.
std::vector<v1::MetadataRecord> UpdateKraftVoters(const MetadataImage& image, uint64_t generation,
                                                  const std::vector<VoterLevels>& voters);

// Adds the record that sets kraft.version to `level`, unless it has that level.
// REQUIRES: Kafka is enabled.
absl::Status SetKraftVersion(const CommandContext& context, int32_t level,
                             std::vector<v1::MetadataRecord>& records);

}  // namespace kvorum
