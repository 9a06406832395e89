#include "server/commands/configs/minimum_isr.h"

#include <algorithm>
#include <string>
#include <utility>

#include "server/metadata/configs/config_keys.h"

namespace kvorum {

v1::NewTopic WithMinInsyncAsConfig(v1::NewTopic topic) {
  const int32_t value = topic.min_insync_replicas();
  if (value <= 1 || std::cmp_greater(value, kMaxReplicas)) {
    return topic;  // unset, or invalid and refused later
  }
  if (std::ranges::none_of(topic.configs(), [](const v1::TopicConfig& config) {
        return config.name() == kMinInsyncReplicas;
      })) {
    v1::TopicConfig& config = *topic.add_configs();
    config.set_name(kMinInsyncReplicas);
    config.set_value(std::to_string(value));
  }
  return topic;
}

int32_t RecordedMinInsync(const TopicsImage& topics, std::string_view name) {
  const Topic* topic = topics.Find(name);
  return topic != nullptr && topic->own_min_insync_replicas > 1 ? topic->own_min_insync_replicas
                                                                : 0;
}

std::vector<v1::MetadataRecord> MissingMinInsyncConfigs(const TopicsImage& topics) {
  std::vector<v1::MetadataRecord> records;
  for (const auto& [id, topic] : topics.by_id) {
    if (topic.own_min_insync_replicas > 1 && topic.configured_min_insync_replicas == 0) {
      v1::ConfigRecord& config = *records.emplace_back().mutable_config();
      config.set_resource_type(v1::CONFIG_RESOURCE_TYPE_TOPIC);
      config.set_resource_name(*topic.name);
      config.set_name(kMinInsyncReplicas);
      config.set_value(std::to_string(topic.own_min_insync_replicas));
    }
  }
  return records;
}

}  // namespace kvorum
