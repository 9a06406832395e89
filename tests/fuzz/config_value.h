#pragma once

#include <string>
#include <string_view>

#include "server/metadata/configs/config_keys.h"

namespace kvorum::fuzz {

// Checks `bytes` as the value of every known topic and broker config.
inline std::string ConfigValueFault(std::string_view bytes) {
  for (const auto type :
       {v1::CONFIG_RESOURCE_TYPE_TOPIC, v1::CONFIG_RESOURCE_TYPE_BROKER,
        v1::CONFIG_RESOURCE_TYPE_CLIENT_METRICS, v1::CONFIG_RESOURCE_TYPE_GROUP}) {
    for (const ConfigKeyInfo& key : ConfigKeysOf(type)) {
      const std::string value = NormalConfigValue(key, bytes);
      if (!ValidateConfigValue(key, value).ok()) {
        continue;
      }
      if (NormalConfigValue(key, value) != value) {
        return std::string(key.name) + " is stored otherwise each time";
      }
      // Other code reads the value with std::stoi, which throws if it is not a number.
      if (key.type == v1::CONFIG_TYPE_INT && std::to_string(std::stoi(value)).empty()) {
        return std::string(key.name) + " is no number";
      }
    }
  }
  return "";
}

}  // namespace kvorum::fuzz
