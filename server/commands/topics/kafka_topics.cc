#include "server/commands/topics/kafka_topics.h"

#include <string>

#include "server/metadata/restored_image.h"

namespace kvorum {

bool IsKafkaTopicId(const Uuid& id) {
  constexpr int kBase64Dash = 62;
  return static_cast<uint8_t>(id.bytes().front()) >> 2 != kBase64Dash;
}

int32_t FirstLeaderEpoch(const MetadataImage& image, uint64_t generation) {
  const KafkaImage& kafka = image.kafka();
  if (!kafka.is_enabled() || !WasRestored(image.provenance())) {
    return 0;
  }
  // A start from KRaft's directories makes the same jump as a restore, but loses no topic. Resuming
  // after a restore clears the marks of a take-over and of a founding.
  const v1::KafkaClusterRecord& cluster = *kafka.cluster;
  const bool lost_nothing = !cluster.kraft_voters().empty() && !kafka.IsHeld(generation) &&
                            (cluster.kraft_end_offset() > 0 || cluster.epoch() > 0);
  // The controllers' epoch has made the same jump as those of the restored partitions.
  return lost_nothing ? 0 : image.provenance().last_epoch.value();
}

void RemoveTopicConfigs(const ConfigsImage& configs, std::string_view topic,
                        std::vector<v1::MetadataRecord>& records) {
  constexpr auto kType = v1::CONFIG_RESOURCE_TYPE_TOPIC;
  for (auto at =
           configs.configs.lower_bound(ConfigKey{.type = kType, .resource = topic, .name = {}});
       at != configs.configs.end() && at->key.type == kType && at->key.resource == topic; ++at) {
    v1::RemoveConfigRecord& record = *records.emplace_back().mutable_remove_config();
    record.set_resource_type(kType);
    record.set_resource_name(std::string(topic));
    record.set_name(std::string(at->key.name));
  }
}

}  // namespace kvorum
