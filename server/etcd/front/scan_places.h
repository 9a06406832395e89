#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "server/base/mutex.h"
#include "server/etcd/front/ports.h"
#include "server/metadata/tenants/tenants_image.h"

namespace kvorum::etcd {

class FrontCall;

// Limits the calls of each tenant that scan for more than a slice, on all loops of a member
// together. The other calls queue in the order of their arrival. See ScanCall. Owned by
// SharedContext; thread-safe.
class ScanPlaces {
 public:
  static constexpr int kPlacesOfTenant = 4;

  // The place or the position that one call holds.
  struct Claim {
    uint64_t ticket = 0;  // its position in the queue, or 0
    bool has_place = false;
  };
  // A queued call, or none if `loop` is null. Only that loop may lock `call`.
  struct Waiter {
    Host* loop = nullptr;
    std::weak_ptr<FrontCall> call = {};
  };

  // These three return the call that should try again, which is the first one in the queue.

  // Sets `claim.has_place` if a place is free and no other call has waited longer.
  Waiter TryTake(TenantId tenant, Claim& claim) EXCLUDES_LOCK(mutex_);
  // Gives up the claim, and puts the call at the end of the queue. It can return that same call,
  // because another loop may have freed a place since TryTake.
  Waiter Enqueue(TenantId tenant, Claim& claim, Waiter waiter) EXCLUDES_LOCK(mutex_);
  // Gives up the claim, which can be empty.
  Waiter Leave(TenantId tenant, Claim& claim) EXCLUDES_LOCK(mutex_);

  bool IsFirst(TenantId tenant, const Claim& claim) const EXCLUDES_LOCK(mutex_);

 private:
  struct OfTenant {
    int running = 0;
    std::map<uint64_t, Waiter> queued;  // by ticket

    void Drop(Claim& claim);
    Waiter first() const { return queued.empty() ? Waiter() : queued.begin()->second; }
  };

  mutable Mutex mutex_;
  std::map<TenantId, OfTenant> tenants_ GUARDED_BY(mutex_);  // without idle ones
  uint64_t last_ticket_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::etcd
