#pragma once

#include <cstdint>
#include <limits>
#include <string_view>

#include "absl/status/statusor.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/status_macros.h"
#include "server/metadata/provenance.h"
#include "server/metadata/restored_image.h"

// The changes that a move makes in both directions.
namespace kvorum::kafka {

// Returns a position that is ahead of every broker, so that each one loads a snapshot.
inline absl::StatusOr<Provenance> JumpAhead(Provenance provenance, int64_t extra_offsets = 0) {
  const int64_t offsets = kOffsetsSkipped + extra_offsets;
  if (provenance.end_offset.value() > std::numeric_limits<int64_t>::max() - offsets ||
      provenance.last_epoch.value() > std::numeric_limits<int32_t>::max() - 2 * kEpochsSkipped) {
    return absl::FailedPreconditionError(
        "the log's epochs or offsets are used up by earlier moves and restores");
  }
  provenance.end_offset = provenance.end_offset + offsets;
  provenance.last_epoch = Epoch(provenance.last_epoch.value() + kEpochsSkipped);
  return provenance;
}

// Returns the epoch with which a cluster starts from a log that ends in `last`. A recovery skips
// more than a take-over, because a 4.0 broker learns the epoch of a take-over that then refuses it.
inline absl::StatusOr<Epoch> FirstEpochAfter(Epoch last, bool is_recovery) {
  constexpr int32_t kRecoveryMargin = kEpochsSkipped / 16;
  KVORUM_ASSIGN_OR_RETURN(const Provenance ahead, JumpAhead({Offset(0), last}));
  return Epoch(ahead.last_epoch.value() + (is_recovery ? kRecoveryMargin : 0));
}

// A broker that loads a snapshot restarts its transaction coordinators. If their epochs are
// unchanged, transactions that were completing stall for 30 s.
inline void RaiseCoordinatorEpochs(std::string_view topic, v1::PartitionRecord& partition) {
  constexpr int32_t kMax = std::numeric_limits<int32_t>::max();
  if (topic == "__transaction_state" && partition.leader_epoch() < kMax &&
      partition.partition_epoch() < kMax) {
    partition.set_leader_epoch(partition.leader_epoch() + 1);
    partition.set_partition_epoch(partition.partition_epoch() + 1);
  }
}

}  // namespace kvorum::kafka
