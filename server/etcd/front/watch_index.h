#pragma once

#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "server/etcd/front/scheduler.h"
#include "server/etcd/front/watch.h"
#include "server/metadata/tenants/tenants_image.h"

namespace kvorum::etcd {

// Holds the idle watches, which have sent all their events, and marks those that a new change
// concerns. It finds them by the prefix that all keys of their range share, so an idle watch costs
// nothing. A marked watch leaves the index until it has caught up. Marking is a task of the tenant.
class WatchIndex {
 public:
  using Charge = std::function<void(TenantId, Work)>;

  // `charge` gets the work of the marking.
  WatchIndex(Scheduler& scheduler, Charge charge)
      : scheduler_(scheduler), charge_(std::move(charge)) {}

  // REQUIRES: the watch has sent every event up to `revision`, which is the newest image's.
  void Add(TenantId tenant, tenants::Revision revision, Watch& watch);
  // REQUIRES: the watch is idle.
  void Remove(TenantId tenant, const Watch& watch);
  // Schedules the marking for the tenants that differ between the two images.
  void OnImage(const TenantsImage& before, const TenantsImage& image);
  // Returns true if the idle watches of the tenant have no event in the newest image.
  bool IsCurrent(TenantId tenant) const;

 private:
  class OfTenant;

  Scheduler& scheduler_;
  const Charge charge_;
  std::map<TenantId, std::shared_ptr<OfTenant>> tenants_;
};

}  // namespace kvorum::etcd
