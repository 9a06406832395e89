#pragma once

#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// By how much a restored cluster is ahead of its backup: of what the lost one gave out meanwhile,
// nothing may be given out again.
inline constexpr int64_t kOffsetsSkipped = int64_t{1}
                                           << 40;  // and so broker epochs, entry versions
inline constexpr int64_t kProducerIdsSkipped = int64_t{1} << 40;
inline constexpr int32_t kEpochsSkipped = int32_t{1} << 20;  // of controllers and of partitions

// Returns true if the cluster was ever restored, because only a restore reaches these offsets.
inline bool WasRestored(const Provenance& provenance) {
  return provenance.end_offset.value() >= kOffsetsSkipped;
}

enum class RestoredBrokers {
  kHeldBack,  // by the config broker.unfence.enable
  kMayServe,  // as soon as they have registered
};

// What a cluster that is made again from `backup` begins with. No partition has a leader, since
// that would make the others cut their logs to its own; who led by the backup may lead again, and
// must recover then (KIP-704). Every broker is fenced and must register anew; what lived with
// sessions is gone. UNSUPPORTED_VERSION if the metadata's level cannot hold brokers back,
// LIMIT_EXCEEDED if epochs or offsets are used up.
absl::StatusOr<std::shared_ptr<const MetadataImage>> RestoredImage(
    const std::shared_ptr<const MetadataImage>& backup, RestoredBrokers brokers);

}  // namespace kvorum
