#pragma once

#include <span>

#include "server/metadata/configs/config_keys.h"

namespace kvorum {

// The tables behind ConfigKeysOf: names, defaults and ranges are Kafka's. Sorted by name.
std::span<const ConfigKeyInfo> TopicConfigKeys();
std::span<const ConfigKeyInfo> BrokerConfigKeys();
std::span<const ConfigKeyInfo> ClientMetricsConfigKeys();
std::span<const ConfigKeyInfo> GroupConfigKeys();

// Kafka's internal keys, which are described only when they are set.
std::span<const ConfigKeyInfo> InternalTopicConfigKeys();
std::span<const ConfigKeyInfo> InternalGroupConfigKeys();

// Further keys that Kafka brokers change at run time. Other clusters treat them as secrets.
std::span<const ConfigKeyInfo> KafkaBrokerConfigKeys();

// Returns null if the sorted table `keys` has no key of this name.
const ConfigKeyInfo* FindInKeyTable(std::span<const ConfigKeyInfo> keys, std::string_view name);

}  // namespace kvorum
