#include "server/etcd/front/scheduler.h"

#include <chrono>
#include <utility>

namespace kvorum::etcd {

void Scheduler::Add(TenantId tenant, std::shared_ptr<Task> task) {
  if (!std::exchange(task->is_scheduled_, true)) {
    tasks_.Push(tenant, std::move(task));
  }
}

bool Scheduler::Run(Host& host) {
  // A unit takes several times as long if its bytes are converted to JSON.
  const TimePoint end = host.ReadClock().now + std::chrono::milliseconds(1);
  for (int slices = 0; slices < tenants::kSlicesPerTurn; ++slices) {
    for (Work left = slice_; left > kNoWork;) {
      const auto turn = tasks_.Pop();
      if (!turn.has_value()) {
        return false;
      }
      turn->item->is_scheduled_ = false;
      Work budget = left;
      turn->item->RunStep(budget);
      const Work work = tenants::kWorkOfStep + left - budget;
      tasks_.Charge(turn->owner, work);
      left -= work;
    }
    if (host.ReadClock().now >= end) {
      break;
    }
  }
  return !tasks_.empty();
}

}  // namespace kvorum::etcd
