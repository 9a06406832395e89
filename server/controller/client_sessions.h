#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/session.pb.h"
#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/base/uuid.h"
#include "server/commands/common/command.h"
#include "server/controller/controller_config.h"
#include "server/controller/deferred_replies.h"
#include "server/controller/request_context.h"
#include "server/leader/deadlines.h"
#include "server/leader/leader_duty.h"
#include "server/leader/plan.h"

namespace kvorum::controller {

// Tracks the expiry of client sessions and the calls that wait for locks. Both are soft state; the
// sessions and the lock queues are in the metadata. Owned by ActiveController; loop thread only.
// Every `done` is called exactly once.
class ClientSessions final : public LeaderDuty {
 public:
  template <typename T>
  using Done = DeferredReplies::Done<T>;

  struct Ports {
    const ControllerConfig& config;
    Plan& plan;
    DeferredReplies& replies;
    std::function<CommandContext(Now)> make_context;
    uint64_t generation = 0;
  };
  explicit ClientSessions(Ports ports)
      : ports_(std::move(ports)),
        wait_budget_({"lock_waits", "calls that wait for locks", ports_.config.max_lock_waits},
                     ports_.config.budgets) {}

  // Gives every session its full time to live, because the previous leader may just have renewed it
  // (metadata rule K2).
  void Start(TimePoint now) override;
  void Stop() override;

  // Gives the session its full time if the caller may renew it, and reports no denial.
  void Extend(Now now, const v1::RenewSessionRequest& request, const CallerPtr& caller);
  // REQUIRES: the leadership was confirmed after the request arrived.
  absl::Status Renew(Now now, const v1::RenewSessionRequest& request, const CallerPtr& caller) {
    return RenewUnder(ports_.config.access, now, request, caller);
  }
  // REQUIRES: `context` has a deadline.
  void Acquire(Now now, const v1::AcquireLockRequest& request, const RequestContext& context,
               Done<v1::AcquireLockResponse> done);

  void BeforeAppend(Now now, const CommandRequest& /*command*/,
                    const std::vector<v1::MetadataRecord>& records) override {
    TrackSessions(now.now, records);
  }
  void AfterCommand(Now now, const CommandRequest& /*command*/) override { WakeWaiters(now); }

  // Ends the sessions that have expired.
  void HandleTimer(Now now) override;
  TimePoint NextDeadline() const override {
    return sweep_from_.has_value() ? started_ : std::min(expiries_.Next(), lock_wait_end_);
  }
  // Returns how long no lock is granted yet after a restore or a recovery, or zero.
  Duration RemainingLockWait(TimePoint now) const;
  // Answers the calls whose wait has ended by `now`, or all calls for kNever. Appends nothing.
  void EndWaits(TimePoint now);
  TimePoint NextWaitEnd() const { return wait_ends_.Next(); }

 private:
  struct LockCall {
    v1::AcquireLockRequest request;
    RequestContext context;
    DeferredReplies::Arrival arrival;
    bool is_willing_to_wait = false;
    TimePoint wait_end;
    Done<v1::AcquireLockResponse> done;
    Budget::Lease lease{};
    Cancellation::Watch watch{};
  };

  absl::Status RenewUnder(const AccessPolicy& access, Now now,
                          const v1::RenewSessionRequest& request, const CallerPtr& caller);
  // Tracks the sessions that `records` open and end. Called before they are appended.
  void TrackSessions(TimePoint now, const std::vector<v1::MetadataRecord>& records);
  // Re-evaluates the waiting calls that ended sessions affect, one for each lock. Also schedules
  // the end of sessions whose principal was just blocked.
  void WakeWaiters(Now now);
  void GiveWholeTime(TimePoint now, const v1::SessionRecord& session);
  void OnEnding(const v1::SessionRecord& session);
  // Visits the next slice of the sessions. It sets the deadlines that are missing since Start, and
  // makes the sessions of blocked principals expire now (metadata rule A8).
  void ContinueSweep(TimePoint now);
  bool IsBlocked(std::string_view principal) const;
  void AnswerOrPark(Now now, LockCall call);
  absl::StatusOr<v1::AcquireLockResponse> DecideAndAppend(Now now, LockCall& call);
  // Both do nothing if the session has no parked call.
  void Wake(Now now, const std::string& session_id);
  void EndWait(const std::string& session_id);
  const MetadataImage& image() const { return *ports_.plan.latest(); }

  const Ports ports_;
  Budget wait_budget_;
  TimePoint started_;
  TimePoint lock_wait_end_ = kNever;        // metadata rule K9
  std::optional<Uuid> sweep_from_;          // absent if no sweep is running
  Deadlines<std::string> expiries_;         // of every session that the first sweep has passed
  std::map<std::string, LockCall> parked_;  // by session
  Deadlines<std::string> wait_ends_;        // of `parked_`
  // The sessions that ended since the last WakeWaiters, and the namespace and key of each lock that
  // they held or waited for.
  std::vector<std::string> ended_;
  std::vector<std::pair<std::string, std::string>> left_locks_;
  bool may_have_new_block_ = false;  // since the last WakeWaiters
};

}  // namespace kvorum::controller
