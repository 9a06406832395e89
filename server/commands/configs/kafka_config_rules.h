#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "server/base/errors.h"
#include "server/commands/common/command.h"
#include "server/commands/configs/config_conflicts.h"
#include "server/metadata/configs/config_keys.h"

// The additional rules for the configs of a Kafka cluster. They refuse what a supported broker
// would reject, with the error that KRaft uses.
namespace kvorum {

// Like FindConfigKey, but a Kafka cluster knows further broker keys.
const ConfigKeyInfo* FindClusterConfigKey(const MetadataImage& image, v1::ConfigResourceType type,
                                          std::string_view name);

// Returns the default in the newest supported Kafka release. The key tables keep the defaults that
// Kvorum has always reported.
std::string_view KafkaDefaultOf(const ConfigKeyInfo& key);

ErrorReason KafkaReasonForUnknownKey(v1::ConfigResourceType type);

// Like NormalConfigValue, but also trims the items of a list, which brokers do not always do.
std::string NormalKafkaValue(const ConfigKeyInfo& key, std::string_view value);

// Like ValidateConfigValue, but with the narrower ranges and syntax of Kafka's brokers.
absl::Status ValidateKafkaValue(v1::ConfigResourceType type, const ConfigKeyInfo& key,
                                std::string_view value, const CommandPolicy& policy);

// Returns INVALID_CONFIG if this broker config cannot be changed in this way on this resource. The
// message never shows the value.
absl::Status CheckKafkaOperation(const MetadataImage& image, const v1::ConfigResource& resource,
                                 const v1::AlterConfigsRequest::Operation& operation);

// Returns INVALID_CONFIG if `records` add a path to cordoned.log.dirs. It applies to requests that
// no broker has checked, because the controller knows only the ids of directories.
absl::Status CheckNoNewCordons(const MetadataImage& image,
                               const std::vector<v1::MetadataRecord>& records);

// Like CheckConfigsAgree, with the further rules of Kafka's brokers, such as when a topic may turn
// tiered storage on or off.
absl::Status CheckKafkaConfigsAgree(const PlannedConfigs& configs, const CommandPolicy& policy);

}  // namespace kvorum
