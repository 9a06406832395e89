#pragma once

#include "server/base/time.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The configs that decide how the partitions of an exclusive topic are placed.
struct TopicSettings {
  static TopicSettings Of(const MetadataImage& image, const Topic& topic);

  Duration levelling_delay{};
  bool levels_by_load = false;
  int32_t moves_per_hour = 0;
  bool has_standbys = false;
};

}  // namespace kvorum
