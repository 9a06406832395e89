// The part of Node that follows the limit of its memory.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <memory>

#include "server/controller/tenants/tenant_room.h"
#include "server/node/node.h"

namespace kvorum {

int64_t Node::SpareMemory() const {
  if (config_.memory_capacity == 0) {
    return std::numeric_limits<int64_t>::max();
  }
  const int64_t used = controller::MeasureMemoryUse(*applier_.image()).used;
  return std::max<int64_t>(config_.memory_capacity - used, 0);
}

void Node::SetMemoryCapacity(int64_t bytes) {
  config_.memory_capacity = bytes;
  executor_.SetMemoryCapacity(bytes);
  peers_.NoteMemory(config_.raft.self, bytes, core_.voters());
}

void Node::MaybeAdoptMemoryLimit() {
  if (config_.memory_source == nullptr || next_memory_check_.has_value()) {
    return;
  }
  const controller::MemoryUse use = controller::MeasureMemoryUse(*applier_.image());
  SetMemoryCapacity(config_.memory_source->Adopt(use.used, use.uncut_capacity));
  next_memory_check_ = TimePoint();
}

void Node::MaybeReadMemoryLimit(Now now) {
  static constexpr Duration kInterval = std::chrono::seconds(2);
  if (now.now < next_memory_check_.value_or(kNever) || serving_state_.is_draining()) {
    return;
  }
  next_memory_check_ = kNever;
  const auto capacity = std::make_shared<int64_t>(0);
  ports_.host.RunInBackground(
      [source = config_.memory_source, capacity] { *capacity = source->Read(); },
      [this, capacity](Now later) {
        next_memory_check_ = later.now + kInterval;
        if (*capacity > 0) {
          SetMemoryCapacity(*capacity);
        }
      });
}

}  // namespace kvorum
