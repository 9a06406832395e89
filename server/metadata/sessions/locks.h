#pragma once

#include "absl/status/statusor.h"
#include "kvorum/v1/metadata.pb.h"
#include "kvorum/v1/session.pb.h"
#include "server/metadata/command.h"

namespace kvorum {

// Grants the lock if it is free and nobody is ahead in its queue. Else the number is 0, and the
// session joins the queue if it `is_willing_to_wait`. No records if it holds or waits already.
// SESSION_EXPIRED, NOT_A_LOCK, INVALID_REQUEST, and what the Put of such an entry is refused with.
absl::StatusOr<CommandResult<v1::AcquireLockResponse>> AcquireLock(
    const CommandContext& context, const v1::AcquireLockRequest& request, bool is_willing_to_wait);

// LOCK_NOT_HELD; INVALID_REQUEST if `lock` says nothing that could hold.
absl::Status CheckLockHeld(const CommandContext& context, const v1::Precondition::LockHeld& lock);

}  // namespace kvorum
