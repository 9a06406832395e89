#include "server/commands/claims/topic_settings.h"

#include <string>

#include "server/metadata/configs/config_keys.h"

namespace kvorum {

TopicSettings TopicSettings::Of(const MetadataImage& image, const Topic& topic) {
  const auto value = [&](const char* name) {
    const std::string* stored =
        image.configs().Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, *topic.name, name});
    return stored != nullptr
               ? *stored
               : std::string(FindConfigKey(v1::CONFIG_RESOURCE_TYPE_TOPIC, name)->default_value);
  };
  const int32_t moves = std::stoi(value(kMovesPerHour));
  return {.levelling_delay = std::chrono::milliseconds(std::stoi(value(kLevellingDelay))),
          .levels_by_load = value(kLevellingByLoad) == "true",
          .moves_per_hour = moves < 0 ? topic.partition_count() : moves,
          .has_standbys = value(kStandby) == "true"};
}

}  // namespace kvorum
