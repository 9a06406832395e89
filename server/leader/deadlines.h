#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>

#include "server/base/time.h"

namespace kvorum::controller {

// A deadline for each of many ids; every operation is O(log n). Plain value.
template <typename Id>
class Deadlines {
 public:
  void Set(const Id& id, TimePoint deadline) {
    Remove(id);
    by_id_.emplace(id, deadline);
    by_time_.emplace(deadline, id);
  }

  void Remove(const Id& id) {
    if (const auto found = by_id_.find(id); found != by_id_.end()) {
      by_time_.erase({found->second, id});
      by_id_.erase(found);
    }
  }

  bool Contains(const Id& id) const { return by_id_.contains(id); }

  std::optional<TimePoint> Find(const Id& id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? std::nullopt : std::optional(found->second);
  }

  TimePoint Next() const { return by_time_.empty() ? kNever : by_time_.begin()->first; }

  // Returns the id with the earliest deadline if it is due. Does not remove it.
  std::optional<Id> FirstDue(TimePoint now) const {
    return !by_time_.empty() && Next() <= now ? std::optional(by_time_.begin()->second)
                                              : std::nullopt;
  }

 private:
  std::map<Id, TimePoint> by_id_;
  std::set<std::pair<TimePoint, Id>> by_time_;
};

}  // namespace kvorum::controller
