#include "server/shards/decline_backoffs.h"

#include <algorithm>

namespace kvorum::shards {

void DeclineBackoffs::Note(TimePoint now, BrokerId broker, const PartitionKey& partition) {
  Backoff& backoff = backoffs_[{partition.topic_id, broker}];
  if (backoff.partitions.empty()) {
    backoff.length = std::clamp(2 * backoff.length, kFirst, kLongest);
    backoff.end = now + backoff.length;
  }
  backoff.partitions.insert(partition.index);
}

DeclinedPartitions DeclineBackoffs::Of(const Uuid& topic_id) const {
  DeclinedPartitions declined;
  for (auto next = backoffs_.lower_bound({topic_id, BrokerId(0)});
       next != backoffs_.end() && next->first.first == topic_id; ++next) {
    if (!next->second.partitions.empty()) {
      declined[next->first.second] = next->second.partitions;
    }
  }
  return declined;
}

bool DeclineBackoffs::Expire(TimePoint now) {
  bool has_expired = false;
  for (auto& [key, backoff] : backoffs_) {
    if (backoff.end <= now && !backoff.partitions.empty()) {
      backoff.partitions.clear();
      backoff.end = now + kLongest;
      has_expired = true;
    }
  }
  std::erase_if(backoffs_, [now](const auto& entry) { return entry.second.end <= now; });
  return has_expired;
}

TimePoint DeclineBackoffs::NextDeadline() const {
  TimePoint next = kNever;
  for (const auto& [key, backoff] : backoffs_) {
    next = std::min(next, backoff.end);
  }
  return next;
}

}  // namespace kvorum::shards
