#include "server/runtime/lane_queue.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace kvorum {
namespace {

// Flows without tasks are kept up to this number, so that a push rarely allocates.
constexpr size_t kKeptFlows = 64;

}  // namespace

bool LaneQueue::RunsLater(const Flow* a, const Flow* b) {
  return std::tie(a->used, a->sequence) > std::tie(b->used, b->sequence);
}

void LaneQueue::MakeReady(Flow& flow) {
  flow.used = std::max(flow.used, virtual_time_);  // idle time earns no credit
  flow.sequence = next_sequence_++;
  ready_.push_back(&flow);
  std::push_heap(ready_.begin(), ready_.end(), &RunsLater);
}

void LaneQueue::Push(TimePoint now, uint64_t owner, Task task) {
  if (owner != last_owner_ && (size_ > 0 || now < last_arrival_ + kContentionTime)) {
    contended_until_ = now + kContentionTime;
  }
  last_owner_ = owner;
  last_arrival_ = now;
  Flow& flow = flows_[owner];
  flow.owner = owner;
  flow.tasks.push_back(std::move(task));
  ++size_;
  if (flow.tasks.size() == 1 && &flow != running_) {
    MakeReady(flow);
  }
}

Task LaneQueue::Pop(TimePoint now) {
  while (!paused_.empty() && paused_.begin()->first <= now) {
    MakeReady(*paused_.extract(paused_.begin()).mapped());
  }
  if (ready_.empty()) {
    return nullptr;
  }
  std::pop_heap(ready_.begin(), ready_.end(), &RunsLater);
  running_ = ready_.back();
  ready_.pop_back();
  virtual_time_ = running_->used;
  Task task = std::move(running_->tasks.front());
  running_->tasks.pop_front();
  --size_;
  return task;
}

void LaneQueue::Charge(TimePoint now, Duration cost) {
  Flow& flow = *std::exchange(running_, nullptr);
  flow.used += cost;
  if (flow.tasks.empty()) {
    if (flows_.size() > kKeptFlows) {
      flows_.erase(flows_.find(flow.owner));
    }
  } else if (pauses_ && cost >= kExpensiveTask && IsContended(now)) {
    paused_.emplace(now + std::min(2 * cost, kMaxPause), &flow);
  } else {
    MakeReady(flow);
  }
}

TimePoint LaneQueue::NextReady() const {
  if (!ready_.empty()) {
    return TimePoint::min();
  }
  return paused_.empty() ? kNever : paused_.begin()->first;
}

}  // namespace kvorum
