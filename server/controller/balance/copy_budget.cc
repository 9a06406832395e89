#include "server/controller/balance/copy_budget.h"

#include <algorithm>
#include <cmath>

namespace kvorum::controller {

CopyBudget::CopyBudget(const BalanceInput& input, const BalanceView& view)
    : sizes_(input.sizes),
      view_(view),
      rate_(static_cast<double>(
          std::min(CopyRateOf(input.state), SettingsOf(input.state).rate_bytes_per_second()))) {
  for (const auto& [index, moving] : view.moving) {
    for (const BrokerId id : moving.adding) {
      Count(index, id, view.Remaining(index, id));
    }
    for (const BrokerId id : moving.removing) {
      ++uses_[id].changed_logs;
    }
  }
  for (const auto& [id, bytes] : view.incoming) {
    uses_[id].incoming = std::max<int64_t>(bytes, 0);
  }
}

bool CopyBudget::TryStart(int32_t index, const BrokerList& added, const BrokerList& removed) {
  const int64_t bytes = std::max<int64_t>(view_.cluster.partitions[index].bytes, 0);
  const Flow flow = FlowOf(index, bytes);
  for (const BrokerId id : added) {
    const Use& use = uses_[id];
    const BrokerSizes* sizes = sizes_.Find(id);
    if (!Admits(uses_[view_.leaders[index]].sent, flow) || !Admits(use.received, flow) ||
        (sizes != nullptr &&
         use.incoming + bytes > sizes->RoomForNextLog(view_.disk_limit, use.changed_logs))) {
      return false;
    }
  }
  for (const BrokerId id : added) {
    Count(index, id, bytes);
    uses_[id].incoming += bytes;
  }
  for (const BrokerId id : removed) {
    ++uses_[id].changed_logs;
  }
  return true;
}

CopyBudget::Flow CopyBudget::FlowOf(int32_t index, int64_t bytes) const {
  const balance::Partition& partition = view_.cluster.partitions[index];
  return {1, partition.bytes < 0 ? HUGE_VAL : static_cast<double>(bytes), partition.write_rate};
}

bool CopyBudget::Admits(const Flow& running, const Flow& more) const {
  // A copy must also keep up with new writes, so at least half of the rate is kept for catching up.
  if (running.moves > 0 && running.write_rate + more.write_rate > rate_ / 2) {
    return false;
  }
  return running.moves < kMaxLargeMovesPerBroker ||
         (running.moves < kMaxMovesPerBroker &&
          running.bytes + more.bytes <= rate_ * kSecondsInFlight);
}

void CopyBudget::Count(int32_t index, BrokerId destination, int64_t bytes) {
  const Flow more = FlowOf(index, bytes);
  for (Flow* flow : {&uses_[view_.leaders[index]].sent, &uses_[destination].received}) {
    flow->moves += more.moves;
    flow->bytes += more.bytes;
    flow->write_rate += more.write_rate;
  }
  ++uses_[destination].changed_logs;
}

}  // namespace kvorum::controller
