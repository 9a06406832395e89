#pragma once

#include "server/base/time.h"
#include "server/leader/plan.h"

namespace kvorum::controller {

// Advances the expiry clock by one for each second of this leadership, and deletes the entries that
// are due. Owned by ActiveController; loop thread only.
class ExpiringEntries {
 public:
  explicit ExpiringEntries(Plan& plan) : plan_(plan) {}

  void Start(TimePoint now) { last_step_ = now; }
  // REQUIRES for the rest: the plan is started.
  // Appends the steps that are due. Call it before each command, because a time to live that
  // counted from a clock that lags would end early.
  void AdvanceClock(Now now);
  void HandleTimer(Now now);
  TimePoint NextDeadline() const;

 private:
  Plan& plan_;
  TimePoint last_step_;  // when it was due, so that delays do not add up
};

}  // namespace kvorum::controller
