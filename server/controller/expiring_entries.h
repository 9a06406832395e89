#pragma once

#include "server/base/time.h"
#include "server/leader/leader_duty.h"
#include "server/leader/plan.h"

namespace kvorum::controller {

// Advances the expiry clock by one for each second of this leadership, and deletes the entries that
// are due. Owned by ActiveController; loop thread only.
class ExpiringEntries final : public LeaderDuty {
 public:
  explicit ExpiringEntries(Plan& plan) : plan_(plan) {}

  void Start(TimePoint now) override { last_step_ = now; }
  // A time to live that counted from a clock that lags would end early.
  void BeforeCommand(Now now, const CommandRequest& /*command*/) override { AdvanceClock(now); }
  void HandleTimer(Now now) override;
  TimePoint NextDeadline() const override;

 private:
  // Appends the steps that are due.
  void AdvanceClock(Now now);

  Plan& plan_;
  TimePoint last_step_;  // when it was due, so that delays do not add up
};

}  // namespace kvorum::controller
