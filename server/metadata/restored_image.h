#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "server/base/time.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// A restored cluster skips this far ahead of its backup, so that it never reuses a number that the
// lost cluster issued after the backup.
inline constexpr int64_t kOffsetsSkipped = int64_t{1}
                                           << 40;  // also broker epochs and entry versions
inline constexpr int64_t kProducerIdsSkipped = int64_t{1} << 40;
inline constexpr int32_t kEpochsSkipped = int32_t{1} << 20;  // of controllers and of partitions

// Returns true if the cluster was ever restored, because only a restore reaches these offsets.
inline bool WasRestored(const Provenance& provenance) {
  return provenance.end_offset.value() >= kOffsetsSkipped;
}

// Returns true between a restore and `cluster resume`.
bool AwaitsResume(const Provenance& provenance, const ConfigsImage& configs);

enum class RestoredBrokers {
  kHeldBack,  // by the config broker.unfence.enable
  kMayServe,  // as soon as they have registered
};

// Returns the initial image of a cluster that is restored from `backup`. No partition has a leader,
// because the other replicas would truncate their logs to match it. The leader in the backup may be
// elected again and must then recover (KIP-704). Every broker is fenced and must register again,
// and ephemeral entries are dropped. Returns LIMIT_EXCEEDED if epochs or offsets are exhausted.
//
// If `restore_time_s` is not 0, the jumps also grow with the backup's age at that Unix time. Kafka
// has no generations, so only this keeps a second restore of one backup ahead of the first.
absl::StatusOr<std::shared_ptr<const MetadataImage>> RestoredImage(
    const std::shared_ptr<const MetadataImage>& backup, RestoredBrokers brokers,
    int64_t restore_time_s = 0);

// Returns true if broker.unfence.enable is false for all brokers. A restore sets it that way.
bool AreBrokersHeldBack(const ConfigsImage& configs);

// Returns true if a client may still hold a lock that a restore or a recovery has lost. No lock is
// granted until EndLockWait is applied (metadata rule K9).
bool MayHaveLostLocks(const MetadataImage& image, uint64_t generation);

// Returns the longest time to live of any present session, or from level 12 on of any earlier one.
// It takes O(sessions).
Duration LongestSessionTtl(const MetadataImage& image);

// Returns the record that stores `ttl_ms` as the longest time to live of a session. Returns nullopt
// if a longer one is stored, or if the metadata level cannot store it.
std::optional<v1::MetadataRecord> RaiseLongestTtl(const MetadataImage& image, uint64_t generation,
                                                  int64_t ttl_ms);

}  // namespace kvorum
