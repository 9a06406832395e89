#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/session.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Opens a session. Fails with INVALID_REQUEST or LIMIT_EXCEEDED.
absl::StatusOr<CommandResult<v1::OpenSessionResponse>> Execute(
    const CommandContext& context, const v1::OpenSessionRequest& request);

// Closes a session. Produces no records if it has already ended. Fails with INVALID_REQUEST.
absl::StatusOr<CommandResult<v1::CloseSessionResponse>> Execute(
    const CommandContext& context, const v1::CloseSessionRequest& request);

// Lists sessions in id order. Returns INVALID_REQUEST for an invalid page.
absl::StatusOr<v1::ListSessionsResponse> Query(const QueryContext& context,
                                               const v1::ListSessionsRequest& request);

inline bool MayGrow(const v1::OpenSessionRequest&, const MetadataImage&) { return true; }
inline bool MayGrow(const v1::CloseSessionRequest&, const MetadataImage&) { return false; }

// Returns the records that end `session` and delete its ephemeral entries. They fit into one batch.
std::vector<v1::MetadataRecord> EndSession(const MetadataImage& image,
                                           const v1::SessionRecord& session);

}  // namespace kvorum
