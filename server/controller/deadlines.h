#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "server/base/time.h"

namespace kvorum::controller {

// A deadline for each of many ids; every operation is O(log n). Plain value.
class Deadlines {
 public:
  void Set(const std::string& id, TimePoint deadline) {
    Remove(id);
    by_id_.emplace(id, deadline);
    by_time_.emplace(deadline, id);
  }

  void Remove(const std::string& id) {
    if (const auto found = by_id_.find(id); found != by_id_.end()) {
      by_time_.erase({found->second, id});
      by_id_.erase(found);
    }
  }

  TimePoint Next() const { return by_time_.empty() ? kNever : by_time_.begin()->first; }

  // Returns the id with the earliest deadline if it is due. Does not remove it.
  std::optional<std::string> FirstDue(TimePoint now) const {
    return !by_time_.empty() && Next() <= now ? std::optional(by_time_.begin()->second)
                                              : std::nullopt;
  }

 private:
  std::map<std::string, TimePoint> by_id_;
  std::set<std::pair<TimePoint, std::string>> by_time_;
};

}  // namespace kvorum::controller
