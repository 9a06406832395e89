#include "server/controller/expiring_entries.h"

#include <algorithm>
#include <chrono>
#include <cstddef>

#include "server/base/mutants.h"
#include "server/commands/entries/entry_expiry.h"

namespace kvorum::controller {
namespace {

constexpr Duration kExpiryStep = std::chrono::seconds(1);
// The rest of a longer delay counts as an outage, during which no writer could extend an entry.
constexpr Duration kLongestDelay = std::chrono::seconds(5);
constexpr size_t kMaxExpiriesPerTurn = 500;

}  // namespace

void ExpiringEntries::AdvanceClock(Now now) {
  const bool is_running = IsExpiryClockRunning(*plan_.latest());
  last_step_ = std::max(last_step_, now.now - (is_running ? kLongestDelay : kExpiryStep));
  int64_t steps = (now.now - last_step_) / kExpiryStep;
  if (is_running && steps > 0) {
    last_step_ += steps * kExpiryStep;
    KVORUM_MUTANT(ExpiryClockFast, steps *= 2);
    plan_.AppendBatch(now, {AdvanceExpiryClock(plan_.latest()->store(), steps)});
  }
}

void ExpiringEntries::HandleTimer(Now now) {
  AdvanceClock(now);
  if (IsExpiryClockRunning(*plan_.latest())) {
    plan_.AppendIfAny(now, RemoveDueEntries(*plan_.latest(), kMaxExpiriesPerTurn));
  }
}

TimePoint ExpiringEntries::NextDeadline() const {
  if (!IsExpiryClockRunning(*plan_.latest())) {
    return kNever;
  }
  return HasDueEntries(*plan_.latest()) ? last_step_ : last_step_ + kExpiryStep;
}

}  // namespace kvorum::controller
