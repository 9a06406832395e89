#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "kvorum/v1/tenant_write.pb.h"
#include "server/base/time.h"
#include "server/leader/deadlines.h"
#include "server/leader/plan.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::controller {

// Keeps the deadlines of the tenants' leases, and ends the leases that expire. Owned by TenantDuty;
// loop thread only.
class TenantLeases {
 public:
  TenantLeases(Plan& plan, uint64_t generation, int32_t slice)
      : plan_(plan), generation_(generation), slice_(slice) {}

  // Gives all leases of the tenant their full time, in slices over the next turns.
  void Restart(TenantId tenant) { sweeps_[tenant] = std::nullopt; }
  void Clear();

  void Extend(TimePoint now, TenantId tenant, tenants::LeaseId lease, int64_t ttl_seconds);
  void Forget(TenantId tenant, tenants::LeaseId lease) { expiries_.Remove({tenant, lease}); }

  // Answers `query` on the plan. Clears `is_committed` if the answer rests on uncommitted records.
  v1::LeaseAnswer Answer(TimePoint now, const v1::LeaseQuery& query, bool& is_committed);

  // Calls `on_written` with each tenant of which a lease has ended.
  void HandleTimer(Now now, const std::function<void(TenantId)>& on_written);
  TimePoint NextDeadline() const { return sweeps_.empty() ? expiries_.Next() : TimePoint(); }

 private:
  using Key = std::pair<TenantId, tenants::LeaseId>;

  void Sweep(TimePoint now);

  Plan& plan_;
  const uint64_t generation_;
  const int32_t slice_;
  Deadlines<Key> expiries_;  // can include leases that a deletion or an import has removed
  std::map<TenantId, std::optional<tenants::LeaseId>> sweeps_;  // the last lease that was visited
};

}  // namespace kvorum::controller
