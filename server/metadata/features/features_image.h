#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/metadata/common/domain.h"

namespace kvorum {

// The feature whose level is that of the log's own language; record_visit.h has the levels.
inline constexpr char kMetadataVersionFeature[] = "metadata.version";

// The finalized levels.
struct FeaturesImage {
  PersistentMap<std::string, int32_t> levels;  // above 0
  uint64_t state_hash = 0;

  // 0: not finalized.
  int32_t LevelOf(std::string_view name) const {
    const int32_t* level = levels.Find(name);
    return level == nullptr ? 0 : *level;
  }
  // Of the log's language; see metadata_level.h. A log that never told one is at the first.
  int32_t metadata_level() const;
  // Returns true if the records and fields of level 13 can be written.
  bool has_tenant_protection() const;

  void Replay(const v1::FeatureLevelRecord& record, Offset offset);

  using Cursor = MapCursor<decltype(levels)>;
  Cursor Records() const;
  std::string ToText() const;
};

// A feature.
EntityId EntityOf(const v1::FeatureLevelRecord& record);

v1::ThingChange ChangeOf(const v1::FeatureLevelRecord& record);

}  // namespace kvorum
