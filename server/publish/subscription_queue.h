#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <string>
#include <utility>

#include "server/base/budget.h"
#include "server/publish/subscription.h"

namespace kvorum::publish {

// Subscriptions that wait for a shared resource. The owners take turns, and each owner's
// subscriptions are served in order. Owned by UpdatePublisher; publish loop only.
class SubscriptionQueue {
 public:
  bool empty() const { return places_.empty(); }
  size_t owner_count() const { return lines_.size(); }
  bool Contains(SubscriptionId id) const { return places_.contains(id); }
  bool HasOwner(BudgetOwner owner) const { return !empty() && lines_.contains(KeyOf(owner)); }

  // Does nothing if `id` is already waiting.
  void Push(BudgetOwner owner, SubscriptionId id) {
    if (!Contains(id)) {
      const auto line = lines_.try_emplace(KeyOf(owner)).first;
      places_.emplace(id, Place{line, line->second.insert(line->second.end(), id)});
    }
  }

  // Does nothing if `id` is not waiting.
  void Remove(SubscriptionId id) {
    const auto found = places_.find(id);
    if (found == places_.end()) {
      return;
    }
    const Place place = found->second;
    places_.erase(found);
    place.line->second.erase(place.item);
    if (place.line->second.empty()) {
      lines_.erase(place.line);
    }
  }

  // Returns the first subscription of the next owner, without removing it. REQUIRES: !empty().
  SubscriptionId NextInTurn() {
    auto line = lines_.upper_bound(last_served_);
    line = line == lines_.end() ? lines_.begin() : line;
    last_served_ = line->first;
    return line->second.front();
  }

 private:
  using Key = std::pair<std::string, bool>;
  using Lines = std::map<Key, std::list<SubscriptionId>>;
  struct Place {
    Lines::iterator line;
    std::list<SubscriptionId>::iterator item;
  };

  static Key KeyOf(BudgetOwner owner) { return {std::string(owner.name), owner.has_reserve}; }

  Lines lines_;
  std::map<SubscriptionId, Place> places_;
  Key last_served_;
};

}  // namespace kvorum::publish
