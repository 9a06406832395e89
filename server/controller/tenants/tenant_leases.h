#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "kvorum/v1/raft.pb.h"
#include "kvorum/v1/tenant_write.pb.h"
#include "server/base/time.h"
#include "server/controller/tenants/tenant_turns.h"
#include "server/leader/deadlines.h"
#include "server/leader/plan.h"
#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/work.h"

namespace kvorum::controller {

// Keeps the deadlines of the tenants' leases, and ends the leases that expire. Tenants with leases
// that are due take turns. Owned by TenantDuty; loop thread only.
class TenantLeases {
 public:
  TenantLeases(Plan& plan, tenants::Accounts& accounts, uint64_t generation, int32_t slice)
      : plan_(plan),
        accounts_(accounts),
        generation_(generation),
        slice_(slice),
        turns_(accounts) {}

  // Gives all leases of the tenant their full time, in slices over the next turns.
  void Restart(TenantId tenant);
  // Frees the deadlines of a tenant that no longer serves.
  void Drop(TenantId tenant);
  void Clear();

  void Extend(TimePoint now, TenantId tenant, tenants::LeaseId lease, int64_t ttl_seconds);
  void Forget(TenantId tenant, tenants::LeaseId lease);

  // Answers the queries on the plan. Returns false if an answer rests on uncommitted records.
  bool Answer(TimePoint now, const v1::ReadBarrierRequest& request,
              v1::ReadBarrierResponse& response);

  // Calls `on_written` with each tenant of which a lease has ended.
  void HandleTimer(Now now, const std::function<void(TenantId)>& on_written);
  TimePoint NextDeadline() const { return turns_.Next(); }

 private:
  struct Expiries {
    Deadlines<tenants::LeaseId> deadlines;
    bool is_restarting = false;  // no lease ends meanwhile
    std::optional<tenants::LeaseId> last_restarted;
  };
  // Whether a user may renew a lease. The check searches each of the user's ranges, so one request
  // repeats none.
  using Permits = std::map<std::pair<const tenants::User*, tenants::LeaseId>, bool>;

  v1::LeaseAnswer AnswerQuery(TimePoint now, const v1::LeaseQuery& query, Permits& permits,
                              bool& is_committed);
  // These two work until `budget` is spent, and schedule the tenant's next turn.
  void ContinueRestart(TimePoint now, const tenants::Tenant& tenant, tenants::Work& budget);
  // Returns true if it has appended a record.
  bool EndLeases(Now now, TenantId id, tenants::Work& budget);

  Plan& plan_;
  tenants::Accounts& accounts_;
  const uint64_t generation_;
  const int32_t slice_;
  std::map<TenantId, Expiries> expiries_;  // of the tenants that serve or wait for their jump
  TenantTurns turns_;
};

}  // namespace kvorum::controller
