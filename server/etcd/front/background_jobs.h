#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

// Runs jobs off the loop, one at a time. The tenant whose jobs have taken the least time goes next,
// so a flood delays mainly its own tenant. Owned by Context; etcd loop only.
class BackgroundJobs {
 public:
  struct Job {
    std::shared_ptr<const OneWayFlag> is_cancelled;  // then the job is dropped
    std::function<bool()> work;                      // must not own a call
    std::function<void(bool)> done;                  // gets false if `work` has not run
  };

  explicit BackgroundJobs(Host& host) : host_(host) {}

  void Add(TenantId tenant, Job job);

 private:
  struct Line {
    std::deque<Job> jobs;
    Duration used = {};
  };

  void StartNext();

  Host& host_;
  std::map<TenantId, Line> lines_;
  Duration least_used_ = {};  // a new line starts here, so that idle time earns no credit
  bool is_busy_ = false;
};

}  // namespace kvorum::etcd
