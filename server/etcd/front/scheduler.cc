#include "server/etcd/front/scheduler.h"

#include <utility>

namespace kvorum::etcd {

void Scheduler::Add(TenantId tenant, std::shared_ptr<Task> task) {
  if (!std::exchange(task->is_scheduled_, true)) {
    queues_[tenant].push_back(std::move(task));
  }
}

bool Scheduler::Run() {
  constexpr int64_t kSlicesPerTurn = 4;
  constexpr int64_t kUnitsPerStep = 8;
  for (int64_t left = kSlicesPerTurn * slice_; left > 0 && !queues_.empty();) {
    auto queue = queues_.upper_bound(last_);
    queue = queue == queues_.end() ? queues_.begin() : queue;
    last_ = queue->first;
    const std::shared_ptr<Task> task = std::move(queue->second.front());
    queue->second.pop_front();
    if (queue->second.empty()) {
      queues_.erase(queue);
    }
    task->is_scheduled_ = false;
    int64_t budget = slice_;
    task->Step(budget);
    left -= slice_ - budget + kUnitsPerStep;
  }
  return !queues_.empty();
}

}  // namespace kvorum::etcd
