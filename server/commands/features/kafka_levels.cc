#include "server/commands/features/kafka_levels.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "server/base/errors.h"
#include "server/commands/acls/acl_ranges.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/kafka_features.h"

namespace kvorum {

absl::Status CheckKafkaFeatureLevel(const MetadataImage& image, std::string_view name,
                                    int32_t level) {
  const KafkaFeature* feature = FindKafkaFeature(name);
  if (feature == nullptr) {
    return MakeError(
        ErrorReason::INVALID_UPDATE_VERSION,
        fmt::format("cannot change {}, because a Kafka cluster does not support this feature",
                    ShownText(name)));
  }
  if (level < feature->min_level || level > feature->max_level()) {
    return MakeError(
        ErrorReason::INVALID_UPDATE_VERSION,
        fmt::format("level {} of '{}' is not supported; the controllers support {} to {}", level,
                    name, feature->min_level, feature->max_level()));
  }
  if (name == kKafkaVersionFeature) {
    if (absl::Status status = CheckRangesForKafka(image.acls(), level); !status.ok()) {
      return status;
    }
  }
  // These levels changed Kafka's records, so a broker at a lower one cannot write its snapshots.
  for (const int32_t irreversible : {33, 32, 30}) {
    if (name == kKafkaVersionFeature && level < irreversible &&
        HasKafkaLevel(image, irreversible)) {
      return MakeError(
          ErrorReason::INVALID_UPDATE_VERSION,
          fmt::format("Kafka's metadata.version cannot go below {}, because that level "
                      "changed the format of the metadata",
                      irreversible));
    }
  }
  return absl::OkStatus();
}

void PrependConfigsForElr(const MetadataImage& image, const StaticConfigs* defaults,
                          std::vector<v1::MetadataRecord>& features) {
  const auto turns_elr_on = [](const v1::MetadataRecord& record) {
    return record.feature_level().name() == kKafkaElrFeature && record.feature_level().level() > 0;
  };
  if (!image.kafka().is_enabled() || std::none_of(features.begin(), features.end(), turns_elr_on)) {
    return;
  }
  constexpr auto kBroker = v1::CONFIG_RESOURCE_TYPE_BROKER;
  const ConfigKey cluster_wide{kBroker, {}, kMinInsyncReplicas};
  std::vector<v1::MetadataRecord> records;
  if (image.configs().Find(cluster_wide) == nullptr) {
    v1::ConfigRecord& config = *records.emplace_back().mutable_config();
    config.set_resource_type(kBroker);
    config.set_name(kMinInsyncReplicas);
    const std::string* in_file = FindStaticConfig(defaults, kMinInsyncReplicas);
    config.set_value(in_file == nullptr ? "1" : *in_file);
  }
  const auto& configs = image.configs().configs;
  for (auto at = configs.upper_bound(cluster_wide); at != configs.end() && at->key.type == kBroker;
       ++at) {
    if (at->key.name == kMinInsyncReplicas) {
      v1::RemoveConfigRecord& removal = *records.emplace_back().mutable_remove_config();
      removal.set_resource_type(kBroker);
      removal.set_resource_name(std::string(at->key.resource));
      removal.set_name(kMinInsyncReplicas);
    }
  }
  features.insert(features.begin(), records.begin(), records.end());
}

}  // namespace kvorum
