#include "server/metadata/configs/configs_image.h"

#include <fmt/format.h>

#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"

namespace kvorum {
namespace {

uint64_t HashOf(const v1::ConfigRecord& record) {
  return EntityHash(v1::MetadataRecord::kConfig, record);
}

template <typename Record>
ConfigKey KeyOf(const Record& record) {
  return {record.resource_type(), record.resource_name(), record.name()};
}

// For messages, which end in logs.
std::string TextOf(v1::ConfigRecord record) {
  record.clear_secret();
  return record.ShortDebugString();
}

template <typename Record>
v1::ThingChange ChangeOfConfig(const Record& record, v1::ThingChange::Effect effect) {
  v1::ThingChange change = MakeChange(v1::THING_KIND_CONFIG, effect, record.resource_name());
  change.set_resource_type(record.resource_type());
  change.set_setting(record.name());
  return change;
}

}  // namespace

void ConfigsImage::Replay(const v1::ConfigRecord& record, Offset offset,
                          const TopicsImage& topics) {
  KVORUM_CHECK(v1::ConfigResourceType_IsValid(record.resource_type()), "offset {}: {}", offset,
               TextOf(record));
  KVORUM_CHECK(record.resource_type() != v1::CONFIG_RESOURCE_TYPE_UNSPECIFIED, "offset {}: {}",
               offset, TextOf(record));
  KVORUM_CHECK(!record.name().empty(), "offset {}: {}", offset, TextOf(record));
  KVORUM_CHECK(record.resource_type() != v1::CONFIG_RESOURCE_TYPE_TOPIC ||
                   topics.Find(record.resource_name()) != nullptr,
               "offset {}: no such topic: {}", offset, TextOf(record));
  if (const auto* current = configs.Find(KeyOf(record))) {
    state_hash -= HashOf(**current);
    bytes -= BytesOf(**current);
  }
  auto shared = std::make_shared<const v1::ConfigRecord>(record);
  const ConfigKey key = KeyOf(*shared);
  configs.Insert(key, std::move(shared));
  state_hash += HashOf(record);
  bytes += BytesOf(record);
}

void ConfigsImage::Replay(const v1::RemoveConfigRecord& record, Offset offset) {
  const auto* current = configs.Find(KeyOf(record));
  KVORUM_CHECK(current != nullptr, "offset {}: no such config: {}", offset,
               record.ShortDebugString());
  state_hash -= HashOf(**current);
  bytes -= BytesOf(**current);
  configs.Erase(KeyOf(record));
}

void ConfigsImage::ForgetTopic(const v1::RemoveTopicRecord& record, Offset offset,
                               const TopicsImage& topics) {
  KVORUM_CHECK(topics.Find(record.name()) == nullptr, "offset {}: the topic is still there: {}",
               offset, record.ShortDebugString());
  const ConfigKey first{v1::CONFIG_RESOURCE_TYPE_TOPIC, record.name(), {}};
  const auto next = [&] { return configs.lower_bound(first); };
  for (auto at = next();
       at != configs.end() && at->key.type == first.type && at->key.resource == first.resource;
       at = next()) {
    // Held here: the key that is erased views it.
    const std::shared_ptr<const v1::ConfigRecord> config = at->value;
    state_hash -= HashOf(*config);
    bytes -= BytesOf(*config);
    configs.Erase(KeyOf(*config));
  }
}

ConfigsImage::Cursor ConfigsImage::Records() const {
  return {configs, [](const auto& entry, v1::MetadataRecord& record) {
            *record.mutable_config() = *entry.value;
          }};
}

std::string ConfigsImage::ToText() const {
  std::string text;
  for (const auto& [key, record] : configs) {
    text +=
        fmt::format("  config {} '{}' {}={}\n", v1::ConfigResourceType_Name(key.type), key.resource,
                    key.name, record->has_secret() ? "(secret)" : record->value());
  }
  return text;
}

EntityId ConfigsEntity(v1::ConfigResourceType type, std::string_view resource) {
  return Hash64(resource,
                Hash64(fmt::format("{}", static_cast<int>(type)), v1::MetadataRecord::kConfig));
}

EntityId EntityOf(const v1::ConfigRecord& record) {
  return ConfigsEntity(record.resource_type(), record.resource_name());
}
EntityId EntityOf(const v1::RemoveConfigRecord& record) {
  return ConfigsEntity(record.resource_type(), record.resource_name());
}

v1::ThingChange ChangeOf(const v1::ConfigRecord& record) {
  return ChangeOfConfig(record, v1::ThingChange::EFFECT_SET);
}
v1::ThingChange ChangeOf(const v1::RemoveConfigRecord& record) {
  return ChangeOfConfig(record, v1::ThingChange::EFFECT_REMOVED);
}

}  // namespace kvorum
