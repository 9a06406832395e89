#include "tests/sim/tenants/trim_checker.h"

#include <utility>

#include "server/base/check.h"
#include "server/metadata/tenants/tenant.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {

void TrimChecker::OnTurn(const SimProcess& process) {
  const controller::ActiveController& leader = process.node().active_controller();
  if (!leader.is_active()) {
    return;
  }
  if (std::exchange(epoch_, leader.epoch()) != leader.epoch()) {
    tenants_.clear();
  }
  const TimePoint now = process.LocalNow().now;
  for (const auto& [id, tenant] : leader.latest()->tenants().by_id) {
    // The end of an import trims at once.
    if (tenant->settings->state() != v1::TENANT_STATE_SERVING) {
      tenants_.erase(id.value());
      continue;
    }
    const int64_t trimmed = tenant->keyspace.trimmed().value();
    Seen& seen = tenants_.try_emplace(id.value(), Seen{trimmed, {}}).first->second;
    seen.first_seen.emplace(tenant->keyspace.revision().value(), now);
    if (std::exchange(seen.trimmed, trimmed) < trimmed) {
      const Duration age = now - seen.first_seen.lower_bound(trimmed - 1)->second;
      KVORUM_CHECK(age >= std::chrono::seconds(5),
                   "invariant 61 TenantHistory: {} trims below revision {} after {} ms",
                   process.id(), trimmed, age / std::chrono::milliseconds(1));
      world_.log.Hit(Mark::kTenantTrimmed);
    }
  }
}

}  // namespace kvorum::sim
