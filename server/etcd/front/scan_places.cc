#include "server/etcd/front/scan_places.h"

#include <utility>

namespace kvorum::etcd {

void ScanPlaces::OfTenant::Drop(Claim& claim) {
  running -= claim.has_place ? 1 : 0;
  queued.erase(claim.ticket);
  claim = {};
}

ScanPlaces::Waiter ScanPlaces::TryTake(TenantId tenant, Claim& claim) {
  const MutexLock lock(mutex_);
  OfTenant& scans = tenants_[tenant];
  if (scans.running >= kPlacesOfTenant ||
      (!scans.queued.empty() && scans.queued.begin()->first != claim.ticket)) {
    return {};
  }
  scans.Drop(claim);
  ++scans.running;
  claim.has_place = true;
  return scans.first();
}

ScanPlaces::Waiter ScanPlaces::Enqueue(TenantId tenant, Claim& claim, Waiter waiter) {
  const MutexLock lock(mutex_);
  OfTenant& scans = tenants_[tenant];
  scans.Drop(claim);
  claim.ticket = ++last_ticket_;
  scans.queued.emplace(claim.ticket, std::move(waiter));
  return scans.first();
}

ScanPlaces::Waiter ScanPlaces::Leave(TenantId tenant, Claim& claim) {
  const MutexLock lock(mutex_);
  const auto found = tenants_.find(tenant);
  if (found == tenants_.end()) {
    return {};
  }
  OfTenant& scans = found->second;
  scans.Drop(claim);
  Waiter next = scans.first();
  if (scans.running == 0 && scans.queued.empty()) {
    tenants_.erase(found);
  }
  return next;
}

bool ScanPlaces::IsFirst(TenantId tenant, const Claim& claim) const {
  const MutexLock lock(mutex_);
  return claim.ticket != 0 && tenants_.at(tenant).queued.begin()->first == claim.ticket;
}

}  // namespace kvorum::etcd
