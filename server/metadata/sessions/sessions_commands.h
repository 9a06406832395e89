#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/session.pb.h"
#include "server/metadata/command.h"

namespace kvorum {

// INVALID_REQUEST, LIMIT_EXCEEDED.
absl::StatusOr<CommandResult<v1::OpenSessionResponse>> Execute(
    const CommandContext& context, const v1::OpenSessionRequest& request);

// INVALID_REQUEST. No records if the session has ended already.
absl::StatusOr<CommandResult<v1::CloseSessionResponse>> Execute(
    const CommandContext& context, const v1::CloseSessionRequest& request);

// By id. INVALID_REQUEST for a bad page.
absl::StatusOr<v1::ListSessionsResponse> Query(const QueryContext& context,
                                               const v1::ListSessionsRequest& request);

inline bool MayGrow(const v1::OpenSessionRequest&, const MetadataImage&) { return true; }
inline bool MayGrow(const v1::CloseSessionRequest&, const MetadataImage&) { return false; }

// The session, if it may be used; never null. INVALID_REQUEST, SESSION_EXPIRED.
absl::StatusOr<const v1::SessionRecord*> FindLiveSession(const CommandContext& context,
                                                         std::string_view session_id);

// The records that end `session` and remove what lives with it. They fit one batch.
std::vector<v1::MetadataRecord> EndSession(const MetadataImage& image,
                                           const v1::SessionRecord& session);

}  // namespace kvorum
