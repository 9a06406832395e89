#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "server/base/check.h"

namespace kvorum {

// Orders items so that their owners get equal shares of a cost, however many items each has queued
// (start-time fair queueing). The items of one owner keep their order. An owner that has used more
// than the others stays behind them even if it was idle meanwhile, but idle time earns no credit.
// It reads no clock, so it is deterministic. Not thread-safe.
template <typename Owner, typename Item, typename Cost>
class FairQueue {
 public:
  struct Turn {
    Owner owner;
    Item item;
  };

  FairQueue() = default;
  FairQueue(FairQueue&&) noexcept = default;
  FairQueue& operator=(FairQueue&&) noexcept = default;

  void Push(const Owner& owner, Item item) { Open(owner).push_back(std::move(item)); }
  // Puts `item` before the owner's other items.
  void PushFront(const Owner& owner, Item item) { Open(owner).push_front(std::move(item)); }

  // Takes the first item of the owner that has used least, or returns nullopt if no owner is ready.
  // That owner gets no further turn until it is charged, so a late charge pauses it.
  std::optional<Turn> Pop() {
    if (ready_.empty()) {
      return std::nullopt;
    }
    std::ranges::pop_heap(ready_, &RunsLater);
    auto& [owner, flow] = *ready_.back();
    ready_.pop_back();
    virtual_time_ = flow.used;
    flow.is_running = true;
    Turn turn{owner, std::move(flow.items.front())};
    flow.items.pop_front();
    --size_;
    return turn;
  }

  // Ends the owner's turn.
  void Charge(const Owner& owner, Cost cost) {
    const auto found = flows_.find(owner);
    KVORUM_CHECK(found != flows_.end() && found->second.is_running, "an owner has no turn to end");
    Flow& flow = found->second;
    flow.is_running = false;
    flow.used += cost;
    if (!flow.items.empty()) {
      MakeReady(*found);
    }
  }

  // Drops the items of all owners that are ready. They keep what they have used.
  void DropReady() {
    for (Entry* entry : ready_) {
      size_ -= entry->second.items.size();
      entry->second.items.clear();
    }
    ready_.clear();
  }

  bool HasItems(const Owner& owner) const {
    const auto found = flows_.find(owner);
    return found != flows_.end() && !found->second.items.empty();
  }
  // Returns true if Pop has an item.
  bool has_ready() const { return !ready_.empty(); }
  bool empty() const { return size_ == 0; }
  size_t size() const { return size_; }

 private:
  // Idle owners are forgotten beyond this number, which is above the limit of tenants.
  static constexpr size_t kKeptOwners = 2'048;

  struct Flow {
    std::deque<Item> items;
    Cost used{};            // in virtual time
    uint64_t sequence = 0;  // breaks ties
    bool is_running = false;
  };
  using Entry = std::pair<const Owner, Flow>;

  static bool RunsLater(const Entry* a, const Entry* b) {
    return std::tie(a->second.used, a->second.sequence) >
           std::tie(b->second.used, b->second.sequence);
  }

  // Returns the owner's items, to which the caller must add one.
  std::deque<Item>& Open(const Owner& owner) {
    if (flows_.size() >= sweep_at_) {
      std::erase_if(flows_, [](const Entry& entry) {
        return entry.second.items.empty() && !entry.second.is_running;
      });
      sweep_at_ = std::max(kKeptOwners, 2 * flows_.size());
    }
    Entry& entry = *flows_.try_emplace(owner).first;
    if (entry.second.items.empty() && !entry.second.is_running) {
      MakeReady(entry);
    }
    ++size_;
    return entry.second.items;
  }

  void MakeReady(Entry& entry) {
    entry.second.used = std::max(entry.second.used, virtual_time_);
    entry.second.sequence = next_sequence_++;
    ready_.push_back(&entry);
    std::ranges::push_heap(ready_, &RunsLater);
  }

  std::map<Owner, Flow> flows_;
  std::vector<Entry*> ready_;  // a heap of the flows that have items and no turn, least used first
  Cost virtual_time_{};
  uint64_t next_sequence_ = 0;
  size_t size_ = 0;
  size_t sweep_at_ = kKeptOwners;
};

}  // namespace kvorum
