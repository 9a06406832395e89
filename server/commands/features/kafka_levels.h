#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/metadata/configs/config_keys.h"
#include "server/metadata/metadata_image.h"

// The rules for changing the levels of Kafka's features.

namespace kvorum {

// Returns INVALID_UPDATE_VERSION unless the controllers of a Kafka cluster can finalize this level.
absl::Status CheckKafkaFeatureLevel(const MetadataImage& image, std::string_view name,
                                    int32_t level);

// If `features` turn eligible leader replicas on, inserts the records that make min.insync.replicas
// the same for all brokers. As in KRaft, a missing cluster-wide value is set to that of the
// controller's file, `defaults`, which can be null.
void PrependConfigsForElr(const MetadataImage& image, const StaticConfigs* defaults,
                          std::vector<v1::MetadataRecord>& features);

}  // namespace kvorum
