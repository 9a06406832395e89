#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Returns INVALID_REQUEST unless `session_id` is a UUID.
absl::Status ValidateSessionId(std::string_view session_id);

// Returns the session (never null) if it is usable, or else INVALID_REQUEST or SESSION_EXPIRED.
absl::StatusOr<const v1::SessionRecord*> FindLiveSession(const CommandContext& context,
                                                         std::string_view session_id);

}  // namespace kvorum
