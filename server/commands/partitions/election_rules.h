#pragma once

#include "server/base/ids.h"
#include "server/base/uuid.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The partition rules that depend on the finalized features.
struct ElectionRules {
  // If false, the last member stays in the ISR, and no other replica can lead (metadata rule P7).
  bool tracks_eligible = true;
  // A replica that lost its directory does not lead while another may have data (metadata rule P8).
  bool marks_empty_replicas = false;

  static ElectionRules Of(const MetadataImage& image);

  friend bool operator==(const ElectionRules&, const ElectionRules&) = default;
};

// Returns false if the log directory that holds the replica's records has failed or is missing.
bool HasItsDirectory(const BrokersImage& brokers, const Partition& partition, BrokerId replica);

// Returns the id that is stored for a replica that was created again, empty, after the loss of
// `directory`. No broker registers such an id, so the replica counts as offline. The id retains
// half of `directory`, by which that directory is recognized if it returns.
Uuid EmptyReplicaMark(const Uuid& directory);
inline bool IsEmptyReplicaMark(const Uuid& id) { return id == EmptyReplicaMark(id); }

}  // namespace kvorum
