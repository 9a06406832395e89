#pragma once

#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/v1/topic.pb.h"
#include "server/base/uuid.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The rules that only the topics of a Kafka cluster follow.

// Returns false if the id begins with '-' in Kafka's base64 form, which tools take for a flag.
bool IsKafkaTopicId(const Uuid& id);

// Returns the leader epoch of a new partition. It is 0, except in a Kafka cluster that was
// restored. There it is above the epochs of any lost topic, so that the lost topic's log files and
// committed offsets are valid in a new topic of that name.
int32_t FirstLeaderEpoch(const MetadataImage& image, uint64_t generation);

// Appends a removal for each config of a topic that is about to be deleted. Without them, a broker
// that receives the creation and the deletion together keeps the configs for the next topic of that
// name.
void RemoveTopicConfigs(const ConfigsImage& configs, std::string_view topic,
                        std::vector<v1::MetadataRecord>& records);

}  // namespace kvorum
