#include "server/metadata/features/features_image.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/common/make_change.h"
#include "server/metadata/common/record_visit.h"

namespace kvorum {
namespace {

uint64_t HashOf(std::string_view name, int32_t level) {
  v1::FeatureLevelRecord record;
  record.set_name(std::string(name));
  record.set_level(level);
  return EntityHash(v1::MetadataRecord::kFeatureLevel, record);
}

}  // namespace

void FeaturesImage::Replay(const v1::FeatureLevelRecord& record, Offset offset) {
  KVORUM_CHECK(!record.name().empty(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(record.level() >= 0, "offset {}: {}", offset, record.ShortDebugString());
  if (const int32_t* current = levels.Find(record.name())) {
    state_hash -= HashOf(record.name(), *current);
  }
  if (record.level() == 0) {
    const bool was_there = levels.Erase(record.name());
    KVORUM_CHECK(was_there, "offset {}: not finalized: {}", offset, record.ShortDebugString());
    return;
  }
  levels.Insert(record.name(), record.level());
  state_hash += HashOf(record.name(), record.level());
}

bool FeaturesImage::has_tenant_protection() const {
  return metadata_level() >= kTenantProtectionLevel;
}

int32_t FeaturesImage::metadata_level() const {
  return std::max(LevelOf(kMetadataVersionFeature), int32_t{kFirstLevel});
}

FeaturesImage::Cursor FeaturesImage::Records() const {
  return {levels, [](const auto& entry, v1::MetadataRecord& record) {
            record.mutable_feature_level()->set_name(entry.key);
            record.mutable_feature_level()->set_level(entry.value);
          }};
}

std::string FeaturesImage::ToText() const {
  std::string text;
  for (const auto& [name, level] : levels) {
    text += fmt::format("  feature {} level={}\n", name, level);
  }
  return text;
}

EntityId EntityOf(const v1::FeatureLevelRecord& record) {
  return Hash64(record.name(), v1::MetadataRecord::kFeatureLevel);
}

v1::ThingChange ChangeOf(const v1::FeatureLevelRecord& record) {
  return MakeChange(
      v1::THING_KIND_FEATURE,
      record.level() == 0 ? v1::ThingChange::EFFECT_REMOVED : v1::ThingChange::EFFECT_SET,
      record.name());
}

}  // namespace kvorum
