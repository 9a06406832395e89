#pragma once

#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/metadata_level.h"

// The rules by which a leader raises the metadata of an earlier release to kMinMetadataLevel before
// its first write (metadata rule S9). Apart from replay, no other code knows the lower levels.
namespace kvorum {

inline bool NeedsLevelRaise(const MetadataImage& image) {
  return image.features().metadata_level() < kMinMetadataLevel;
}

// Returns FailedPrecondition, with each case and the setting that accepts them, if the raise would
// change the meaning of stored metadata or fence a broker.
absl::Status CheckRaiseKeepsMeaning(const MetadataImage& image);

// Returns FailedPrecondition if a voter has reported that it cannot read the raised level. A voter
// that has not reported its levels does not prevent the raise.
absl::Status CheckVotersAllowRaise(const std::vector<VoterLevels>& voters);

// Returns the partition changes that follow from the election rules of the raised level. They must
// precede the level's record, so that a leader repeats them after an interruption.
std::vector<v1::MetadataRecord> PartitionUpdatesForRaise(const MetadataImage& image);

}  // namespace kvorum
