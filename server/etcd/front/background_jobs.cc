#include "server/etcd/front/background_jobs.h"

#include <utility>

namespace kvorum::etcd {

void BackgroundJobs::Add(TenantId tenant, Job job) {
  const MutexLock lock(mutex_);
  jobs_.Push(tenant, std::move(job));
  StartNext();
}

void BackgroundJobs::StartNext() {
  while (!is_busy_ && jobs_.has_ready()) {
    auto [tenant, job] = jobs_.Pop().value();
    if (job.is_cancelled->is_set()) {
      jobs_.Charge(tenant, Duration::zero());
      continue;
    }
    is_busy_ = true;
    Host& loop = *job.loop;
    loop.RunInBackground(std::move(job.work), [this, &loop, tenant, start = loop.ReadClock().now,
                                               done = std::move(job.done)](bool result) {
      const Duration took = loop.ReadClock().now - start;
      done(result, took);
      const MutexLock lock(mutex_);
      jobs_.Charge(tenant, took);
      is_busy_ = false;
      StartNext();
    });
  }
}

}  // namespace kvorum::etcd
