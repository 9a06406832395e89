#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "server/kafka/properties/kafka_text.h"
#include "server/metadata/configs/config_keys.h"

// Translates a controller's properties for Kvorum. An error begins with the property's key.
namespace kvorum::kafka {

// Returns the values of Kvorum's settings by name, except for the addresses, the node id and the
// data directory. A kvorum.SETTING key wins over Kafka's property.
absl::StatusOr<std::map<std::string, std::string>> MapSettings(const Properties& properties);

// Returns the defaults and bounds of configs. Times that Kafka also accepts in hours or minutes
// appear under their key in milliseconds.
absl::StatusOr<StaticConfigs> StaticConfigsOf(const Properties& properties);

}  // namespace kvorum::kafka
