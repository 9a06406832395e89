#pragma once

#include "kvorum/v1/broker.pb.h"
#include "server/commands/brokers/leases.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Releases the claims that a node no longer holds, advances its moves, and grants it the free
// partitions that it leads. A call that changes nothing has no records, so the caller must confirm
// the leadership before it answers (metadata rule X5).
absl::StatusOr<CommandResult<v1::ClaimPartitionsResponse>> Execute(
    const CommandContext& context, const v1::ClaimPartitionsRequest& request);

// Returns true if a witness only asks whether it may end the lease.
inline bool IsWitnessCheck(const v1::ClaimPartitionsRequest& request) {
  return request.has_exited() && request.options().validate_only();
}

inline bool MayGrow(const v1::ClaimPartitionsRequest&, const MetadataImage&) { return false; }

// Returns LOCK_NOT_HELD unless `claim` is held, or INVALID_REQUEST if it is malformed.
absl::Status CheckClaimHeld(const CommandContext& context, const v1::PartitionClaim& claim);

}  // namespace kvorum
