#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/kafka_profile.h"
#include "server/metadata/common/record_visit.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The levels of kMetadataVersionFeature that a process can work with. Plain value.
struct LevelRange {
  int32_t min = kMinMetadataLevel;
  int32_t max = kMaxMetadataLevel;

  bool Contains(int32_t level) const { return level >= min && level <= max; }
  friend constexpr bool operator==(const LevelRange&, const LevelRange&) = default;
};

// What one voter said about itself; nullopt: nothing yet.
struct VoterLevels {
  NodeId node_id;
  std::optional<LevelRange> levels;
  std::optional<v1::KafkaVoter> kafka = std::nullopt;  // set if it has reported a Kafka listener
  std::optional<KafkaProfile> profile = std::nullopt;  // set if it has reported Kafka's files
};

// Returns the lowest writable level whose readers know `record` with all its fields. Add each new
// field of an existing record here.
int32_t MinMetadataLevel(const v1::MetadataRecord& record);

// Returns UNSUPPORTED_VERSION if a record needs more than `level`, or than the level that an
// earlier one of `records` sets.
absl::Status CheckLevelAllows(const std::vector<v1::MetadataRecord>& records, int32_t level);

// Returns the lowest writable level that can hold `image`. A downgrade must not go below it.
int32_t MetadataLevelInUse(const MetadataImage& image);

}  // namespace kvorum
