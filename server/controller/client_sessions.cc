#include "server/controller/client_sessions.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string_view>

#include "server/base/background_free.h"
#include "server/base/errors.h"
#include "server/base/mutants.h"
#include "server/base/status_macros.h"
#include "server/commands/common/live_session.h"
#include "server/commands/sessions/locks.h"
#include "server/commands/sessions/sessions_commands.h"
#include "server/metadata/common/request_checks.h"
#include "server/metadata/restored_image.h"

namespace kvorum::controller {
namespace {

// A wait ends this long before the call's deadline, so that the reply arrives in time.
constexpr Duration kLockReplyMargin = std::chrono::milliseconds(100);
// Keeps one turn of the loop short when many sessions expire together.
constexpr size_t kExpiryRecordsPerTurn = 500;
constexpr size_t kSweptSessionsPerTurn = 5'000;

// Returns true if another reply can be deferred. Otherwise a parked call is answered immediately
// with lock number 0, and its client retries.
bool HasRoomForReply(const ClientSessions::Ports& ports) {
  return ports.replies.size() < ports.config.max_pending_replies;
}

}  // namespace

void ClientSessions::Start(TimePoint now) {
  started_ = now;
  lock_wait_end_ = MayHaveLostLocks(image(), ports_.generation)
                       ? now + std::max(LongestSessionTtl(image()), ports_.config.policy.max_lease)
                       : kNever;
  sweep_from_ = Uuid();
  ContinueSweep(now);
}

void ClientSessions::Stop() {
  EndWaits(kNever);
  sweep_from_.reset();
  lock_wait_end_ = kNever;
  DiscardInBackground(std::exchange(expiries_, {}));
}

Duration ClientSessions::RemainingLockWait(TimePoint now) const {
  // A cluster without sessions is not reported as degraded.
  const SessionsImage& sessions = image().sessions();
  return lock_wait_end_ == kNever || (sessions.last_grant == nullptr && sessions.sessions.empty())
             ? Duration::zero()
             : std::max<Duration>(lock_wait_end_ - now, std::chrono::milliseconds(1));
}

void ClientSessions::GiveWholeTime(TimePoint now, const v1::SessionRecord& session) {
  expiries_.Set(session.session_id(), now + std::chrono::milliseconds(session.ttl_ms()));
}

void ClientSessions::Extend(Now now, const v1::RenewSessionRequest& request,
                            const CallerPtr& caller) {
  AccessPolicy unobserved = ports_.config.access;
  unobserved.observer = nullptr;
  RenewUnder(unobserved, now, request, caller).IgnoreError();
}

absl::Status ClientSessions::RenewUnder(const AccessPolicy& access, Now now,
                                        const v1::RenewSessionRequest& request,
                                        const CallerPtr& caller) {
  const auto found = FindLiveSession(ports_.make_context(now), request.session_id());
  // A blocked caller also learns that its session has ended, so that it stops using its locks.
  if (caller == nullptr || GetErrorReason(found.status()) != ErrorReason::SESSION_EXPIRED) {
    KVORUM_RETURN_IF_ERROR(
        Authorize(access, AuthorizationContext(image()), caller, request).status);
  }
  KVORUM_ASSIGN_OR_RETURN(const v1::SessionRecord* session, found);
  KVORUM_MUTANT(RenewalForgotten, return absl::OkStatus());
  GiveWholeTime(now.now, *session);
  return absl::OkStatus();
}

void ClientSessions::TrackSessions(TimePoint now, const std::vector<v1::MetadataRecord>& records) {
  for (const v1::MetadataRecord& record : records) {
    if (record.has_session()) {
      GiveWholeTime(now, record.session());
    } else if (record.has_remove_session()) {
      OnEnding(*image().sessions().Find(record.remove_session().session_id()));
    } else if (record.has_block() || (record.has_access_control_entry() &&
                                      IsBlockBinding(record.access_control_entry().binding()))) {
      may_have_new_block_ = true;
    }
  }
}

void ClientSessions::OnEnding(const v1::SessionRecord& session) {
  expiries_.Remove(session.session_id());
  if (IsWaiting(session)) {
    ended_.push_back(session.session_id());
    left_locks_.emplace_back(session.awaited_namespace(), session.awaited_key());
  }
  for (const StoredEntry* entry : image().entries().OfSession(session.session_id())) {
    if (entry->lock_number() != 0) {
      left_locks_.emplace_back(entry->namespace_(), entry->key());
    }
  }
}

bool ClientSessions::IsBlocked(std::string_view principal) const {
  const AccessPolicy& access = ports_.config.access;
  const AclsImage& acls = image().acls();
  if (!access.can_refuse() || !acls.block_states.Contains(principal)) {
    return false;
  }
  const Caller owner{.principal = std::string(principal),
                     .is_super_user = access.RoleOf(principal) == PrincipalRole::kSuperUser};
  return acls.IsBlocked(principal, owner.is_super_user) && access.Blocks(acls, &owner);
}

void ClientSessions::ContinueSweep(TimePoint now) {
  if (!sweep_from_.has_value()) {
    return;
  }
  const auto& sessions = image().sessions().sessions;
  auto next = sessions.lower_bound(*sweep_from_);
  for (size_t count = 0; next != sessions.end() && count < kSweptSessionsPerTurn; ++next, ++count) {
    const v1::SessionRecord& session = *next->value;
    if (IsBlocked(session.principal())) {
      expiries_.Set(session.session_id(), now);
    } else if (!expiries_.Contains(session.session_id())) {
      GiveWholeTime(now, session);
      KVORUM_MUTANT(SessionTimeNotRegranted, expiries_.Set(session.session_id(), now));
    }
  }
  sweep_from_ = next == sessions.end() ? std::nullopt : std::optional(next->key);
}

void ClientSessions::HandleTimer(Now now) {
  ContinueSweep(now.now);
  if (now.now >= lock_wait_end_ && MayHaveLostLocks(image(), ports_.generation)) {
    ports_.plan.AppendBatch(now, {EndLockWait(ports_.make_context(now))});
  }
  for (size_t count = 0; count < kExpiryRecordsPerTurn;) {
    const std::optional<std::string> id = expiries_.FirstDue(now.now);
    if (!id.has_value()) {
      break;
    }
    KVORUM_MUTANT(SessionImmortal, return expiries_.Remove(*id));
    std::vector<v1::MetadataRecord> records = EndSession(image(), *image().sessions().Find(*id));
    count += records.size();
    TrackSessions(now.now, records);
    ports_.plan.AppendBatch(now, std::move(records));
  }
  WakeWaiters(now);
}

// --- locks ---

void ClientSessions::Acquire(Now now, const v1::AcquireLockRequest& request,
                             const RequestContext& context, Done<v1::AcquireLockResponse> done) {
  const absl::StatusOr<Duration> wait =
      ParseDurationField("wait_timeout", request.wait_timeout(), {}, kMaxWaitTimeout);
  if (!wait.ok()) {
    done(wait.status());
    return;
  }
  AnswerOrPark(now, {.request = request,
                     .context = context,
                     .arrival = ports_.replies.Arrive(context.deadline),
                     .is_willing_to_wait = *wait > Duration::zero(),
                     .wait_end = std::min(now.now + *wait, context.deadline - kLockReplyMargin),
                     .done = std::move(done)});
}

void ClientSessions::AnswerOrPark(Now now, LockCall call) {
  absl::StatusOr<v1::AcquireLockResponse> reply = DecideAndAppend(now, call);
  if (!reply.ok() || reply->lock_number() != 0 || call.wait_end <= now.now ||
      call.context.is_cancelled()) {
    ports_.replies.Send(std::move(reply), call.arrival, std::move(call.done));
    return;
  }
  const std::string id = image().sessions().Find(call.request.session_id())->session_id();
  EndWait(id);  // an earlier call that the client has abandoned
  wait_ends_.Set(id, call.wait_end);
  call.watch = Cancellation::Watch(call.context.cancellation, [this, id] { EndWait(id); });
  parked_.emplace(id, std::move(call));
}

absl::StatusOr<v1::AcquireLockResponse> ClientSessions::DecideAndAppend(Now now, LockCall& call) {
  const CallerPtr& caller = call.context.caller;
  KVORUM_RETURN_IF_ERROR(
      Authorize(ports_.config.access, AuthorizationContext(image()), caller, call.request).status);
  KVORUM_ASSIGN_OR_RETURN(
      auto result, AcquireLock(ports_.make_context(now), call.request, call.is_willing_to_wait));
  const bool is_holder = result.response.lock_number() != 0;
  if (!is_holder && call.is_willing_to_wait && !call.lease) {
    KVORUM_ASSIGN_OR_RETURN(call.lease, wait_budget_.Acquire(call.context.owner()));
  }
  if (result.records.empty()) {
    return result.response;
  }
  KVORUM_RETURN_IF_ERROR(ports_.plan.log().CheckGrowth());
  if (is_holder && caller != nullptr) {
    v1::WriteReasonRecord& who = *result.records.emplace_back().mutable_write_reason();
    who.set_principal(caller->principal);
    who.set_address(caller->address);
  }
  ports_.plan.AppendBatch(now, std::move(result.records));
  return result.response;
}

void ClientSessions::WakeWaiters(Now now) {
  if (std::exchange(may_have_new_block_, false)) {
    sweep_from_ = Uuid();
  }
  if (lock_wait_end_ != kNever && !MayHaveLostLocks(image(), ports_.generation)) {
    lock_wait_end_ = kNever;
    for (const auto& [id, call] : parked_) {
      left_locks_.emplace_back(call.request.namespace_(), call.request.key());
    }
  }
  for (const std::string& id : std::exchange(ended_, {})) {
    Wake(now, id);
  }
  KVORUM_MUTANT(WaiterNotWoken, left_locks_.clear());
  for (const auto& [name_space, key] : std::exchange(left_locks_, {})) {
    if (const v1::SessionRecord* first = image().sessions().FirstInQueue({name_space, key})) {
      Wake(now, first->session_id());
    }
  }
}

void ClientSessions::Wake(Now now, const std::string& session_id) {
  if (!HasRoomForReply(ports_)) {
    EndWait(session_id);
  } else if (auto parked = parked_.extract(session_id)) {
    wait_ends_.Remove(parked.key());
    AnswerOrPark(now, std::move(parked.mapped()));
  }
}

void ClientSessions::EndWait(const std::string& session_id) {
  if (auto parked = parked_.extract(session_id)) {
    wait_ends_.Remove(parked.key());
    LockCall& call = parked.mapped();
    if (!HasRoomForReply(ports_)) {
      call.done(v1::AcquireLockResponse());
      return;
    }
    ports_.replies.Send<v1::AcquireLockResponse>(v1::AcquireLockResponse(), call.arrival,
                                                 std::move(call.done));
  }
}

void ClientSessions::EndWaits(TimePoint now) {
  while (const std::optional<std::string> id = wait_ends_.FirstDue(now)) {
    EndWait(*id);
  }
}

}  // namespace kvorum::controller
