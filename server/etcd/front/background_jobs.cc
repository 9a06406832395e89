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
    // The job times itself, because the delay of its loop is not the tenant's cost.
    const auto took = std::make_shared<Duration>();
    auto timed = [&loop, took, work = std::move(job.work)] {
      const TimePoint start = loop.ReadClock().now;
      const bool result = work();
      *took = loop.ReadClock().now - start;
      return result;
    };
    loop.RunInBackground(std::move(timed),
                         [this, tenant, took, done = std::move(job.done)](bool result) {
                           done(result, *took);
                           const MutexLock lock(mutex_);
                           jobs_.Charge(tenant, *took);
                           is_busy_ = false;
                           StartNext();
                         });
  }
}

}  // namespace kvorum::etcd
