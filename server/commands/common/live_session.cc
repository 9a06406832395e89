#include "server/commands/common/live_session.h"

#include <fmt/format.h>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {

absl::Status ValidateSessionId(std::string_view session_id) {
  if (Uuid::Parse(session_id).has_value()) {
    return absl::OkStatus();
  }
  return InvalidRequest(fmt::format(
      "session_id {} is not a UUID; use the id that OpenSession returned", ShownText(session_id)));
}

absl::StatusOr<const v1::SessionRecord*> FindLiveSession(const CommandContext& context,
                                                         std::string_view session_id) {
  KVORUM_RETURN_IF_ERROR(ValidateSessionId(session_id));
  const v1::SessionRecord* session = context.image.sessions().Find(session_id);
  // A recovery may have lost the end of a session, and the grant of its lock to another.
  if (session == nullptr || session->generation() != context.generation) {
    return MakeError(
        ErrorReason::SESSION_EXPIRED,
        fmt::format("session {} {}; open another", session_id,
                    session == nullptr ? "has expired, was closed, or was never opened"
                                       : "was opened before the cluster was recovered"));
  }
  return session;
}

}  // namespace kvorum
