#include "server/controller/tenants/tenant_turns.h"

#include <optional>

namespace kvorum::controller {

void TenantTurns::Schedule(TenantId id, TimePoint due) {
  if (due < scheduled_.Find(id).value_or(kNever)) {
    scheduled_.Set(id, due);
  }
}

void TenantTurns::Clear() {
  scheduled_ = {};
  due_ = {};
}

void TenantTurns::Run(TimePoint now, tenants::Work budget, Turn turn) {
  while (const std::optional<TenantId> id = scheduled_.FirstDue(now)) {
    scheduled_.Remove(*id);
    if (!due_.HasItems(*id)) {
      due_.Push(*id, {});
    }
  }
  while (budget > tenants::kNoWork && due_.has_ready()) {
    const TenantId id = due_.Pop().value().owner;
    const tenants::Work before = budget;
    turn(id, budget);
    if (budget < before) {
      accounts_[id].Charge({}, {.work = before - budget});
    }
    budget -= tenants::kWorkOfStep;
    due_.Charge(id, before - budget);
  }
}

}  // namespace kvorum::controller
