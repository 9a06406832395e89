#pragma once

#include <memory>

#include "server/base/fair_queue.h"
#include "server/etcd/front/ports.h"
#include "server/metadata/tenants/tenants_image.h"

namespace kvorum::etcd {

// Work that is done in slices.
class Task {
 public:
  virtual ~Task() = default;
  // Does work until `budget` is used up, and subtracts it. A task with more
  // to do schedules itself again.
  virtual void Step(Work& /*budget*/) {}
  // The scheduler calls this, so that a task can measure its steps.
  virtual void RunStep(Work& budget) { Step(budget); }

 private:
  friend class Scheduler;
  bool is_scheduled_ = false;
};

// Runs tasks in slices. The tenants get equal work, so one tenant's lists and watches delay
// another's call by at most a slice.
class Scheduler {
 public:
  explicit Scheduler(Work slice) : slice_(slice) {}

  // Does nothing if the task is already scheduled.
  void Add(TenantId tenant, std::shared_ptr<Task> task);
  // Runs a few slices, and begins none after a millisecond. Returns true if some remain.
  bool Run(Host& host);

 private:
  const Work slice_;
  FairQueue<TenantId, std::shared_ptr<Task>, Work> tasks_;
};

}  // namespace kvorum::etcd
