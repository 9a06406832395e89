#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/entry.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Fails like a put, and with UNKNOWN_KEY, ENTRY_LOCKED, or INVALID_REQUEST for a contradiction.
absl::StatusOr<CommandResult<v1::UpdateEntryResponse>> Execute(
    const CommandContext& context, const v1::UpdateEntryRequest& request);
inline bool MayGrow(const v1::UpdateEntryRequest& /*request*/, const MetadataImage& /*image*/) {
  return true;
}

}  // namespace kvorum
