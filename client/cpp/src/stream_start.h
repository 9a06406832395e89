#pragma once

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/time_point.h"

namespace kvorum::client {

// Decides whether a stream without a position must still begin like a linearizable read. It stops
// insisting during an outage, so that a program can start (guarantee S5). Used by the thread of one
// MetadataWatcher.
class StreamStart {
 public:
  static constexpr std::chrono::seconds kLeaderWait{3};

  // Records an attempt at `endpoint`. Returns false if the attempt should accept the controller's
  // local state, because kLeaderWait has passed and all `candidates` have failed before.
  bool NeedsLeader(const std::string& endpoint, const std::vector<std::string>& candidates,
                   TimePoint now) {
    first_attempt_ = first_attempt_.value_or(now);
    const bool has_tried_all = std::ranges::all_of(
        candidates, [this](const std::string& other) { return tried_.contains(other); });
    tried_.insert(endpoint);
    return !has_tried_all || now - *first_attempt_ < kLeaderWait;
  }

  // Called when the watcher has a position.
  void Reset() {
    first_attempt_.reset();
    tried_.clear();
  }

 private:
  std::optional<TimePoint> first_attempt_;
  std::set<std::string> tried_;
};

}  // namespace kvorum::client
