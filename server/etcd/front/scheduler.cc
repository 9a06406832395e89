#include "server/etcd/front/scheduler.h"

#include <chrono>
#include <utility>

namespace kvorum::etcd {

void Scheduler::Add(TenantId tenant, std::shared_ptr<Task> task) {
  if (!std::exchange(task->is_scheduled_, true)) {
    queues_[tenant].push_back(std::move(task));
  }
}

bool Scheduler::Run(Host& host) {
  // A unit takes several times as long if its bytes are converted to JSON.
  const TimePoint end = host.ReadClock().now + std::chrono::milliseconds(1);
  for (Work left = tenants::kSlicesPerTurn * slice_; left > kNoWork && !queues_.empty();) {
    auto queue = queues_.upper_bound(last_);
    queue = queue == queues_.end() ? queues_.begin() : queue;
    last_ = queue->first;
    // A tenant with many small tasks gets as much as one with a large task.
    Work budget = slice_;
    for (auto& tasks = queue->second; budget > kNoWork && !tasks.empty();
         budget -= tenants::kWorkOfStep) {
      const std::shared_ptr<Task> task = std::move(tasks.front());
      tasks.pop_front();
      task->is_scheduled_ = false;
      task->RunStep(budget);
    }
    if (queue->second.empty()) {
      queues_.erase(queue);
    }
    left = host.ReadClock().now < end ? left - (slice_ - budget) : kNoWork;
  }
  return !queues_.empty();
}

}  // namespace kvorum::etcd
