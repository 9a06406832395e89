#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/metadata/common/domain.h"
#include "server/metadata/topics/topics_image.h"

namespace kvorum {

// One config of one resource. Ordered so that a resource's configs are a range.
struct ConfigKey {
  v1::ConfigResourceType type = v1::CONFIG_RESOURCE_TYPE_UNSPECIFIED;
  std::string_view resource;
  std::string_view name;

  friend constexpr auto operator<=>(const ConfigKey&, const ConfigKey&) = default;
};

// The size of a config's name and value.
inline int64_t BytesOf(const v1::ConfigRecord& config) {
  return static_cast<int64_t>(config.name().size() + config.value().size() +
                              config.secret().size());
}

// All configs that are set.
struct ConfigsImage {
  // The key views the record's own texts, which live as long as the node.
  PersistentMap<ConfigKey, std::shared_ptr<const v1::ConfigRecord>> configs;
  uint64_t state_hash = 0;
  int64_t bytes = 0;  // the sum of BytesOf()

  // What is set, or nullptr.
  const std::string* Find(const ConfigKey& key) const {
    const auto* found = configs.Find(key);
    return found == nullptr ? nullptr : &(*found)->value();
  }

  bool HoldsSecret(const ConfigKey& key) const {
    const auto* found = configs.Find(key);
    return found != nullptr && (*found)->has_secret();
  }

  // `topics`: as they are at this record. A topic's configs need the topic.
  void Replay(const v1::ConfigRecord& record, Offset offset, const TopicsImage& topics);
  void Replay(const v1::RemoveConfigRecord& record, Offset offset);
  // A topic's configs go with it, by its own record. REQUIRES: `topics` no longer has it.
  void ForgetTopic(const v1::RemoveTopicRecord& record, Offset offset, const TopicsImage& topics);

  using Cursor = MapCursor<decltype(configs)>;
  Cursor Records() const;
  std::string ToText() const;
};

// All configs of a resource.
EntityId ConfigsEntity(v1::ConfigResourceType type, std::string_view resource);
EntityId EntityOf(const v1::ConfigRecord& record);
EntityId EntityOf(const v1::RemoveConfigRecord& record);

v1::ThingChange ChangeOf(const v1::ConfigRecord& record);
v1::ThingChange ChangeOf(const v1::RemoveConfigRecord& record);

}  // namespace kvorum
