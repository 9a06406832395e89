#include "server/metadata/metadata_level.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "server/base/errors.h"

namespace kvorum {
namespace {

// Returns the level of the first record of `image`. A domain whose records differ in their levels
// needs its own overload.
template <Domain Image>
int32_t LevelOfFirst(const Image& image) {
  typename Image::Cursor records = image.Records();
  v1::MetadataRecord record;
  return records.Next(record) ? MinMetadataLevel(record) : kMinMetadataLevel;
}

}  // namespace

int32_t MinMetadataLevel(const v1::MetadataRecord& record) {
  return TraitsOf(record.record_case()).since;
}

absl::Status CheckLevelAllows(const std::vector<v1::MetadataRecord>& records, int32_t level,
                              LevelOfRecord level_of) {
  for (const v1::MetadataRecord& record : records) {
    if (record.feature_level().name() == kMetadataVersionFeature) {
      level = record.feature_level().level();
    }
    if (const int32_t needed = level_of(record); needed > std::max(level, kMinMetadataLevel)) {
      return MakeError(
          ErrorReason::UNSUPPORTED_VERSION,
          fmt::format("the request needs {} {} but {} is finalized; upgrade all controllers and "
                      "brokers, then the feature",
                      kMetadataVersionFeature, needed, level));
    }
  }
  return absl::OkStatus();
}

int32_t MetadataLevelInUse(const MetadataImage& image) {
  return std::apply([](const auto&... images) { return std::max({LevelOfFirst(*images)...}); },
                    image.images());
}

}  // namespace kvorum
