#pragma once

#include <variant>

#include "absl/functional/function_ref.h"
#include "server/base/fair_queue.h"
#include "server/base/time.h"
#include "server/leader/deadlines.h"
#include "server/metadata/tenants/account.h"
#include "server/metadata/tenants/tenants_image.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::controller {

// Schedules work that the leader does for tenants at a time of its own choice. The tenants that are
// due get equal work. Loop thread only.
class TenantTurns {
 public:
  // Subtracts its work from `budget`. It must schedule the tenant's next turn if that needs one.
  using Turn = absl::FunctionRef<void(TenantId, tenants::Work& budget)>;

  // It charges the work of the turns to `accounts`.
  explicit TenantTurns(tenants::Accounts& accounts) : accounts_(accounts) {}

  // Gives the tenant a turn at `due`, unless it has an earlier one.
  void Schedule(TenantId id, TimePoint due);
  // The tenant still gets a turn that is already due.
  void Cancel(TenantId id) { scheduled_.Remove(id); }
  void Clear();

  // Gives each tenant that is due at most one turn, until `budget` is spent.
  void Run(TimePoint now, tenants::Work budget, Turn turn);
  TimePoint Next() const { return due_.empty() ? scheduled_.Next() : TimePoint(); }

 private:
  tenants::Accounts& accounts_;
  Deadlines<TenantId> scheduled_;
  FairQueue<TenantId, std::monostate, tenants::Work> due_;
};

}  // namespace kvorum::controller
