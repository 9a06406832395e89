#pragma once

#include <memory>
#include <string>

#include "server/metadata/metadata_image.h"
#include "server/publish/committed_update.h"

// The log and its snapshots as Kafka brokers read them. Both functions are pure.
namespace kvorum::kafka {

// Returns one Kafka batch with the offsets, epoch and time of `update`. A record that Kafka lacks
// becomes a NoOpRecord, because brokers cannot handle gaps. REQUIRES: Kafka was enabled before it.
std::string ToKafkaBatch(const publish::CommittedUpdate& update);

// Returns the snapshot file whose id is the position of `image`. If the image has no Kafka voters,
// it is the snapshot of a static quorum.
std::string ToKafkaSnapshot(std::shared_ptr<const MetadataImage> image);

}  // namespace kvorum::kafka
