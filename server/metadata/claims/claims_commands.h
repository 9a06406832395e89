#pragma once

#include "kvorum/v1/broker.pb.h"
#include "server/metadata/claims/leases.h"
#include "server/metadata/command.h"

namespace kvorum {

// Renews a broker's lease, releases the claims that it no longer holds, and grants it the free
// partitions that it leads. A renewal is a record, so that a deposed leader cannot confirm one.
absl::StatusOr<CommandResult<v1::ClaimPartitionsResponse>> Execute(
    const CommandContext& context, const v1::ClaimPartitionsRequest& request);

inline bool MayGrow(const v1::ClaimPartitionsRequest&, const MetadataImage&) { return false; }

// Returns LOCK_NOT_HELD unless `claim` is held, or INVALID_REQUEST if it is malformed.
absl::Status CheckClaimHeld(const CommandContext& context, const v1::PartitionClaim& claim);

}  // namespace kvorum
