#pragma once

#include "absl/status/status.h"
#include "kvorum/v1/metadata.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// The error fact with an entry's actual number of writes, after another number was expected.
inline constexpr char kWriteCountFact[] = "write_count";

// OK if `precondition` holds. Else INVALID_UPDATE_VERSION, with what is there instead, or
// LOCK_NOT_HELD; INVALID_REQUEST if it says nothing that could hold.
absl::Status CheckPrecondition(const CommandContext& context, const v1::Precondition& precondition);

}  // namespace kvorum
