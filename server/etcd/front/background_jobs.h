#pragma once

#include <functional>
#include <memory>

#include "server/base/fair_queue.h"
#include "server/base/mutex.h"
#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

// Runs jobs off the loop, one at a time. The tenant whose jobs have taken the least time goes next,
// so a flood delays mainly its own tenant. Owned by SharedContext; thread-safe.
class BackgroundJobs {
 public:
  // No part of it may own a call, because any thread can destroy it.
  struct Job {
    Host* loop = nullptr;                            // runs `done`
    std::shared_ptr<const OneWayFlag> is_cancelled;  // then the job is not started
    std::function<bool()> work;
    // Gets the result, or false if `work` has not run, and the time that the job took.
    std::function<void(bool, Duration)> done;
  };

  void Add(TenantId tenant, Job job) EXCLUDES_LOCK(mutex_);

 private:
  void StartNext() REQUIRES_LOCK(mutex_);

  Mutex mutex_;
  FairQueue<TenantId, Job, Duration> jobs_ GUARDED_BY(mutex_);
  bool is_busy_ GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::etcd
