#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/backup/backup.h"
#include "server/metadata/metadata_image.h"
#include "storage/datadir/meta_properties.h"

namespace kvorum {

// What a controller does whose cluster begins with a backup (ClusterService/Restore). All voters
// make the same snapshot of it, so that there is never only one copy.

// INVALID_REQUEST unless it can name a backup.
absl::Status CheckOrigin(const v1::Origin& origin);

// The generation of the cluster that begins so; of an empty one it would be `empty`. An interrupted
// restore goes on with the same; controllers and positions of the lost cluster are strangers.
uint64_t GenerationOfRestored(uint64_t empty, const v1::Origin& origin);

// What the cluster begins with. INVALID_REQUEST if `backup` is another than `origin` names.
absl::StatusOr<std::shared_ptr<const MetadataImage>> ImageFor(const v1::Origin& origin,
                                                              const backup::Backup& backup);

// Removes what a restore has left in an unformatted directory that did not end: nobody has counted
// on it. Anything else stays. The caller holds the directory. Blocking, as the next.
absl::Status RemoveUnfinishedRestore(const std::string& data_dir);

// The directory is formatted: there is nothing unfinished.
void EndRestore(const std::string& data_dir);

// Makes `image` what lies below the log of a storage that was formatted for `properties`, and holds
// nothing yet. Until the directory is formatted, too, that is an unfinished restore.
absl::Status StoreFirstSnapshot(const MetaProperties& properties, const std::string& data_dir,
                                const std::shared_ptr<const MetadataImage>& image);

}  // namespace kvorum
