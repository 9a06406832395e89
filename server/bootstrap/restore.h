#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/backup/backup.h"
#include "server/config/server_config.h"
#include "server/metadata/metadata_image.h"
#include "storage/datadir/meta_properties.h"
#include "storage/storage.h"

namespace kvorum {

// Implements ClusterService/Restore. Every voter creates the same snapshot from the backup, so
// there is never only one copy.

// Returns INVALID_REQUEST unless `origin` has a well-formed digest.
absl::Status CheckOrigin(const v1::Origin& origin);

// Returns the generation of a restored cluster, given the generation `empty` that it would have
// without a backup. An interrupted restore resumes with the same value, and controllers and
// positions of the lost cluster do not match it.
uint64_t GenerationOfRestored(uint64_t empty, const v1::Origin& origin);

// Returns the cluster's initial image, or INVALID_REQUEST if `backup` does not match `origin`.
absl::StatusOr<std::shared_ptr<const MetadataImage>> ImageFor(const v1::Origin& origin,
                                                              const backup::Backup& backup,
                                                              uint64_t generation);

// Deletes the files of an interrupted restore from an unformatted directory, and nothing else. This
// is safe because the restore was never acknowledged. The caller must hold the directory lock.
// Blocking.
absl::Status RemoveUnfinishedRestore(const std::string& data_dir);

// Formats the data directory of an initial voter, whose log begins with `image`, or is empty if
// that is null. Every kind of first state is installed this way. Blocking.
absl::StatusOr<MetaProperties> InstallFirstState(const ServerConfig& config,
                                                 const std::string& cluster_id, uint64_t generation,
                                                 const std::vector<InitialVoter>& voters,
                                                 const std::shared_ptr<const MetadataImage>& image);

// Replaces the log with a snapshot of `image`, whose voters are the initial ones of `properties`.
// The quorum state gets the image's epoch, or `known_epoch` if that is higher.
absl::Status InstallImage(Storage& storage, const MetaProperties& properties,
                          const std::shared_ptr<const MetadataImage>& image, Epoch known_epoch);

}  // namespace kvorum
