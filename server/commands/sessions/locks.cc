#include "server/commands/sessions/locks.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/common/live_session.h"
#include "server/commands/entries/entries_commands.h"
#include "server/commands/sessions/sessions_commands.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/restored_image.h"

namespace kvorum {
namespace {

v1::PutEntryRequest PutOfLock(const v1::AcquireLockRequest& request) {
  v1::PutEntryRequest put;
  put.set_namespace_(request.namespace_());
  put.set_key(request.key());
  put.set_value(request.value());
  put.set_session_id(request.session_id());
  return put;
}

// `ttl_ms` is that of the holder's session, which can be older than level 12.
v1::MetadataRecord NextGrantRecord(const CommandContext& context, int64_t ttl_ms) {
  v1::MetadataRecord record;
  v1::LockNumberRecord& grant = *record.mutable_lock_number();
  grant.set_lock_number(NextLockNumber(context));
  grant.set_generation(context.generation);
  grant.set_longest_ttl_ms(std::max(ttl_ms, context.image.sessions().longest_ttl_ms()));
  return record;
}

CommandResult<v1::AcquireLockResponse> GrantLock(const CommandContext& context,
                                                 const v1::SessionRecord& session,
                                                 v1::EntryRecord entry) {
  const int64_t number = NextLockNumber(context);
  const bool has_waited = AwaitedLock(session) == EntryKey{entry.namespace_(), entry.key()};
  CommandResult<v1::AcquireLockResponse> result;
  result.response.set_lock_number(number);
  entry.set_lock_number(number);
  *result.records.emplace_back().mutable_entry() = std::move(entry);
  result.records.push_back(NextGrantRecord(context, session.ttl_ms()));
  if (has_waited) {
    v1::SessionRecord& served = *result.records.emplace_back().mutable_session() = session;
    served.clear_awaited_namespace();
    served.clear_awaited_key();
    served.clear_queued_offset();
  }
  return result;
}

}  // namespace

int64_t NextLockNumber(const CommandContext& context) {
  constexpr int64_t kMoreThanWereLost = int64_t{1} << 40;
  const int64_t by_clock = std::max<int64_t>(context.wall_ms * 1'000, 1);
  const auto& last = context.image.sessions().last_grant;
  if (last == nullptr || by_clock > last->lock_number()) {
    return by_clock;
  }
  return last->lock_number() + (last->generation() == context.generation ? 1 : kMoreThanWereLost);
}

v1::MetadataRecord EndLockWait(const CommandContext& context) {
  return NextGrantRecord(context, /*ttl_ms=*/0);
}

absl::StatusOr<CommandResult<v1::AcquireLockResponse>> AcquireLock(
    const CommandContext& context, const v1::AcquireLockRequest& request, bool is_willing_to_wait) {
  KVORUM_ASSIGN_OR_RETURN(const v1::SessionRecord* session,
                          FindLiveSession(context, request.session_id()));
  // Validate the entry even if the caller must wait, so that an invalid request fails immediately.
  KVORUM_ASSIGN_OR_RETURN(v1::EntryRecord entry,
                          PlanEntry(context, PutOfLock(request), /*is_new_lock=*/true));
  const EntryKey lock{request.namespace_(), request.key()};
  const StoredEntry* held = context.image.entries().Find(lock.key, lock.name_space);
  if (held != nullptr && held->lock_number() == 0) {
    return MakeError(
        ErrorReason::NOT_A_LOCK,
        fmt::format("key {} is an ordinary entry; delete it, or use another key for the lock",
                    ShownText(lock.key)));
  }
  const v1::SessionRecord* first = context.image.sessions().FirstInQueue(lock);
  KVORUM_MUTANT(QueueJumped, first = nullptr);
  if (held == nullptr && (first == nullptr || first == session) &&
      !MayHaveLostLocks(context.image, context.generation)) {
    return GrantLock(context, *session, std::move(entry));
  }
  CommandResult<v1::AcquireLockResponse> result;
  if (held != nullptr && held->session_id() == session->session_id()) {
    result.response.set_lock_number(held->lock_number());
  } else if (is_willing_to_wait && AwaitedLock(*session) != lock) {
    if (IsWaiting(*session)) {
      return InvalidRequest(fmt::format(
          "session {} waits for another lock; open a session for each", session->session_id()));
    }
    v1::SessionRecord& queued = *result.records.emplace_back().mutable_session() = *session;
    queued.set_awaited_namespace(request.namespace_());
    queued.set_awaited_key(request.key());
    queued.set_queued_offset(context.next_offset.value());
  }
  return result;
}

absl::Status CheckLockHeld(const CommandContext& context, const v1::Precondition::LockHeld& lock) {
  if (lock.key().empty() || lock.lock_number() <= 0) {
    return InvalidRequest(
        fmt::format("lock {} with number {}; give its key and the number it was granted with",
                    ShownText(lock.key()), lock.lock_number()));
  }
  const StoredEntry* held = context.image.entries().Find(lock.key(), lock.namespace_());
  bool is_held = held != nullptr && held->lock_number() == lock.lock_number();
  KVORUM_MUTANT(LockNumberIgnored, is_held = held != nullptr);
  if (is_held && FindLiveSession(context, held->session_id()).ok()) {
    return absl::OkStatus();
  }
  return MakeError(ErrorReason::LOCK_NOT_HELD,
                   fmt::format("lock {} is not held with number {}; acquire it again",
                               ShownText(lock.key()), lock.lock_number()));
}

}  // namespace kvorum
