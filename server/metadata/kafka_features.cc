#include "server/metadata/kafka_features.h"

#include <algorithm>

namespace kvorum {

const KafkaFeature* FindKafkaFeature(std::string_view name) {
  const auto found = std::find_if(kKafkaFeatures.begin(), kKafkaFeatures.end(),
                                  [name](const KafkaFeature& row) { return row.name == name; });
  return found == kKafkaFeatures.end() ? nullptr : &*found;
}

bool HasKafkaLevel(const MetadataImage& image, int32_t level) {
  return image.kafka().is_enabled() && image.features().LevelOf(kKafkaVersionFeature) >= level;
}

std::string_view KafkaReleaseOf(int32_t level) {
  const auto& levels = kKafkaFeatures.front().level_by_release;
  return kKafkaReleases[std::lower_bound(levels.begin(), levels.end() - 1, level) - levels.begin()];
}

std::string_view FromKafkaFeatureName(std::string_view name) {
  return name == kMetadataVersionFeature ? kKafkaVersionFeature : name;
}

std::optional<std::string_view> ToKafkaFeatureName(std::string_view name) {
  if (name == kMetadataVersionFeature) {
    return std::nullopt;
  }
  return name == kKafkaVersionFeature ? kMetadataVersionFeature : name;
}

bool IsKafkaBroker(const Broker& broker) {
  return std::any_of(broker.features.begin(), broker.features.end(),
                     [](const auto& feature) { return feature.name() == kKafkaVersionFeature; });
}

}  // namespace kvorum
