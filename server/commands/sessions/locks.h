#pragma once

#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "kvorum/v1/metadata.pb.h"
#include "kvorum/v1/session.pb.h"
#include "server/commands/common/command.h"

namespace kvorum {

// Returns the next fencing token (metadata rule K5). A recovery or a restore can lose the latest
// grants, so tokens keep pace with the wall clock in Unix microseconds, which stay below 2^53.
int64_t NextLockNumber(const CommandContext& context);

v1::MetadataRecord EndLockWait(const CommandContext& context);

// Grants the lock if it is free and no session is ahead in its queue. Otherwise returns lock number
// 0, and queues the session if `is_willing_to_wait`. Produces no records if the session already
// holds or awaits the lock. Fails with SESSION_EXPIRED, NOT_A_LOCK, INVALID_REQUEST or any error of
// putting the entry.
absl::StatusOr<CommandResult<v1::AcquireLockResponse>> AcquireLock(
    const CommandContext& context, const v1::AcquireLockRequest& request, bool is_willing_to_wait);

// Returns LOCK_NOT_HELD unless the lock is held as stated, or INVALID_REQUEST if `lock` is invalid.
absl::Status CheckLockHeld(const CommandContext& context, const v1::Precondition::LockHeld& lock);

}  // namespace kvorum
