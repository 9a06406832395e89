#pragma once

#include "server/base/time.h"
#include "server/controller/plan.h"

namespace kvorum::controller {

// Advances the expiry clock, and deletes the entries that are due. Steps are at least a second
// apart, also across leaders, so the clock never runs ahead of real time. Owned by
// ActiveController; loop thread only.
class ExpiringEntries {
 public:
  explicit ExpiringEntries(Plan& plan) : plan_(plan) {}

  void Start(TimePoint now) { last_step_ = now; }
  // REQUIRES for both: the plan is started.
  void HandleTimer(Now now);
  TimePoint NextDeadline() const;

 private:
  Plan& plan_;
  TimePoint last_step_;
};

}  // namespace kvorum::controller
