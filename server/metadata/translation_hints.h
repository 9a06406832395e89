#pragma once

#include <string>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"
#include "server/metadata/topics/partition.h"

namespace kvorum {

// The translation to Kafka's records sees no state. These hints let it omit unchanged fields, and
// name a broker's only log directory, which the broker would otherwise report for each replica.

// Both do nothing unless `image` is that of a Kafka cluster.
void AddKafkaHints(const MetadataImage& image, v1::PartitionRecord& record);
void AddKafkaHints(const MetadataImage& image, const Partition& before, const Partition& after,
                   v1::PartitionChangeRecord& record);

// Sets `only_directories` at any level, for a record that is translated and not stored.
void SetOnlyDirectories(const BrokersImage& brokers, v1::PartitionRecord& record);

}  // namespace kvorum
