#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/backup.pb.h"
#include "kvorum/v1/move.pb.h"
#include "server/config/server_config.h"
#include "server/metadata/metadata_image.h"

// `cluster init --from-backup F --take-over`, on each controller. Both functions are pure.
namespace kvorum::kafka {

// Returns INVALID_REQUEST if the running brokers of `source` could not use this controller.
absl::Status CheckTakeOver(const v1::KraftSource& source, const ServerConfig& config);

// Returns the first image of the cluster. Unlike a restore, it moves only the position of the log,
// and opens the Kafka listener to brokers that have not read beyond the imported log.
absl::StatusOr<std::shared_ptr<const MetadataImage>> TakenOverImage(const MetadataImage& imported,
                                                                    uint64_t generation);

// Returns the first image of a cluster whose controllers have agreed on `first`.
absl::StatusOr<std::shared_ptr<const MetadataImage>> TakenOverImage(const MetadataImage& imported,
                                                                    const v1::FirstState& first);

}  // namespace kvorum::kafka
