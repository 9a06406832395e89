#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "server/base/budget.h"
#include "server/base/mutex.h"
#include "server/base/random.h"
#include "server/etcd/front/background_jobs.h"
#include "server/etcd/front/held_values.h"
#include "server/etcd/front/password_verifier.h"
#include "server/etcd/front/ports.h"
#include "server/etcd/front/scan_places.h"

namespace kvorum::etcd {

// Chooses the ids of leases. It counts up from a random number, so that leases are listed in the
// order of their grants, as etcd's tests expect. Each tenant has its own count, which shows nothing
// about the others. Thread-safe.
class LeaseIds {
 public:
  tenants::LeaseId Next(TenantId tenant, Random& random) EXCLUDES_LOCK(mutex_);
  void Forget(TenantId tenant) EXCLUDES_LOCK(mutex_);

 private:
  Mutex mutex_;
  std::map<TenantId, tenants::LeaseId> last_ GUARDED_BY(mutex_);
};

// The state that the fronts of a member share, so that no limit depends on the number of loops.
// Owned by the listener, and it outlives the fronts. All its parts are thread-safe.
struct SharedContext {
  explicit SharedContext(FrontConfig front_config);

  const FrontConfig config;
  // The tenant is the owner in these, and the address is for callers without one.
  Budget call_budget;
  Budget response_budget;
  Budget watch_budget;
  Budget login_budget;
  Budget snapshot_budget;
  ScanPlaces scans;
  Downloads downloads;
  LeaseIds lease_ids;
  BackgroundJobs decoding;  // of large transactions, which must not wait for a password
  BackgroundJobs hashing;
  // Only the jobs of `hashing` may use it.
  const std::shared_ptr<PasswordVerifier> verifier = std::make_shared<PasswordVerifier>();
};

}  // namespace kvorum::etcd
