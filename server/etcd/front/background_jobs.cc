#include "server/etcd/front/background_jobs.h"

#include <algorithm>
#include <utility>

namespace kvorum::etcd {

void BackgroundJobs::Add(TenantId tenant, Job job) {
  const MutexLock lock(mutex_);
  lines_.try_emplace(tenant, Line{{}, least_used_}).first->second.jobs.push_back(std::move(job));
  StartNext();
}

void BackgroundJobs::StartNext() {
  while (!is_busy_ && !lines_.empty()) {
    const auto line =
        std::ranges::min_element(lines_, {}, [](const auto& entry) { return entry.second.used; });
    least_used_ = line->second.used;
    std::deque<Job>& jobs = line->second.jobs;
    while (!jobs.empty() && jobs.front().is_cancelled->is_set()) {
      jobs.pop_front();
    }
    if (jobs.empty()) {
      lines_.erase(line);
      continue;
    }
    Job job = std::move(jobs.front());
    jobs.pop_front();
    is_busy_ = true;
    Host& loop = *job.loop;
    loop.RunInBackground(std::move(job.work), [this, &loop, line, start = loop.ReadClock().now,
                                               is_cancelled = std::move(job.is_cancelled),
                                               done = std::move(job.done)](bool result) {
      const Duration took = loop.ReadClock().now - start;
      if (!is_cancelled->is_set()) {
        done(result);
      }
      const MutexLock lock(mutex_);
      line->second.used += took;
      is_busy_ = false;
      StartNext();
    });
  }
}

}  // namespace kvorum::etcd
