#include "server/etcd/front/shared_context.h"

#include <utility>

namespace kvorum::etcd {

tenants::LeaseId LeaseIds::Next(TenantId tenant, Random& random) {
  const MutexLock lock(mutex_);
  const auto [last, is_first] = last_.try_emplace(tenant, tenants::kNoLease);
  if (is_first) {
    last->second = static_cast<tenants::LeaseId>(random.Next() >> 2U);
  }
  return ++last->second;
}

void LeaseIds::Forget(TenantId tenant) {
  const MutexLock lock(mutex_);
  last_.erase(tenant);
}

SharedContext::SharedContext(FrontConfig front_config)
    : config(std::move(front_config)),
      call_budget({"etcd_calls", "calls of the etcd listener", 100'000, config.budget_bytes},
                  config.budgets),
      response_budget({"etcd_responses", "unsent responses of the etcd listener",
                       Budget::kUnlimited, config.budget_bytes},
                      config.budgets),
      watch_budget({"etcd_watches", "watches of the etcd listener", 1'000'000, config.budget_bytes},
                   config.budgets),
      login_budget({"etcd_admissions", "calls of the etcd listener without a tenant", 100'000,
                    size_t{32} << 20},
                   config.budgets),
      snapshot_budget({"etcd_snapshots", "downloads of a tenant's snapshot", 4}, config.budgets) {}

}  // namespace kvorum::etcd
