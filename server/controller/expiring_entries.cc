#include "server/controller/expiring_entries.h"

#include <chrono>
#include <cstddef>

#include "server/base/mutants.h"
#include "server/metadata/entries/entry_expiry.h"

namespace kvorum::controller {
namespace {

constexpr Duration kExpiryStep = std::chrono::seconds(1);
constexpr size_t kMaxExpiriesPerTurn = 500;

}  // namespace

void ExpiringEntries::HandleTimer(Now now) {
  if (!IsExpiryClockRunning(*plan_.latest())) {
    return;
  }
  if (now.now >= last_step_ + kExpiryStep) {
    last_step_ = now.now;
    KVORUM_MUTANT(ExpiryClockFast, last_step_ -= kExpiryStep / 2);
    plan_.AppendBatch(now, {AdvanceExpiryClock(plan_.latest()->store())});
  }
  plan_.AppendIfAny(now, RemoveDueEntries(*plan_.latest(), kMaxExpiriesPerTurn));
}

TimePoint ExpiringEntries::NextDeadline() const {
  if (!IsExpiryClockRunning(*plan_.latest())) {
    return kNever;
  }
  return HasDueEntries(*plan_.latest()) ? last_step_ : last_step_ + kExpiryStep;
}

}  // namespace kvorum::controller
