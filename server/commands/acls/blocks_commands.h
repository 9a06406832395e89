#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/acl.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Blocks a principal (metadata rule A8). Produces no records if the block is already complete.
// Fails with INVALID_REQUEST if the block could have no effect, or with LIMIT_EXCEEDED.
absl::StatusOr<CommandResult<v1::BlockPrincipalResponse>> Execute(
    const CommandContext& context, const v1::BlockPrincipalRequest& request);

// Removes a block and its ACLs. Produces no records if the principal is not blocked.
absl::StatusOr<CommandResult<v1::UnblockPrincipalResponse>> Execute(
    const CommandContext& context, const v1::UnblockPrincipalRequest& request);

// Lists blocks by principal. Returns INVALID_REQUEST for an invalid page.
absl::StatusOr<v1::ListBlocksResponse> Query(const QueryContext& context,
                                             const v1::ListBlocksRequest& request);

// A block is small, and it may be the way to stop the caller that is filling the disks.
inline bool MayGrow(const v1::BlockPrincipalRequest&, const MetadataImage&) { return false; }
inline bool MayGrow(const v1::UnblockPrincipalRequest&, const MetadataImage&) { return false; }

// These need nothing beyond the rule of their method.
inline void AppendPermissions(const v1::BlockPrincipalRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::UnblockPrincipalRequest&, RequiredPermissions&) {}
inline void AppendPermissions(const v1::ListBlocksRequest&, RequiredPermissions&) {}

}  // namespace kvorum
