#pragma once

#include <map>
#include <set>
#include <utility>

#include "server/base/time.h"
#include "server/shards/assignment.h"

namespace kvorum::shards {

// Remembers which partitions each broker has failed to open, for a time that doubles while its
// failures on that topic continue. Soft state of the leader; loop thread only.
class DeclineBackoffs {
 public:
  static constexpr Duration kFirst = std::chrono::seconds(1);
  static constexpr Duration kLongest = std::chrono::seconds(60);

  void Note(TimePoint now, BrokerId broker, const PartitionKey& partition);
  DeclinedPartitions Of(const Uuid& topic_id) const;

  // Ends the backoffs that are due. Returns true if there was one.
  bool Expire(TimePoint now);
  TimePoint NextDeadline() const;

 private:
  struct Backoff {
    std::set<int32_t> partitions;  // empty while only the length is remembered
    Duration length{};
    TimePoint end{};
  };

  std::map<std::pair<Uuid, BrokerId>, Backoff> backoffs_;
};

}  // namespace kvorum::shards
