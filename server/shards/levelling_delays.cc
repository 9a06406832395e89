#include "server/shards/levelling_delays.h"

#include <algorithm>
#include <utility>

#include "server/commands/brokers/leases.h"
#include "server/commands/claims/topic_settings.h"

namespace kvorum::shards {

bool LevellingDelays::MustWait(TimePoint now, const MetadataImage& image, const Topic& topic) {
  const Duration delay = TopicSettings::Of(image, topic).levelling_delay;
  if (delay == Duration::zero()) {
    Forget(topic.id);
    return false;
  }
  std::vector<BrokerEpoch> nodes;
  for (const auto& [epoch, lease] : image.claims().leases) {
    if (Serves(*lease, topic) && !lease->stopping()) {
      nodes.push_back(epoch);
    }
  }
  History& history = histories_[topic.id];
  if (history.nodes != nodes) {
    history = {std::move(nodes), std::min(history.first_change, now), now};
  }
  if (history.first_change == kNever) {
    return false;
  }
  const TimePoint end =
      std::min(history.last_change + delay, history.first_change + kLongestFactor * delay);
  if (now >= end) {
    history.first_change = kNever;
    return false;
  }
  ends_.Set(topic.id, end);
  return true;
}

void LevellingDelays::Forget(const Uuid& topic_id) {
  histories_.erase(topic_id);
  ends_.Remove(topic_id);
}

std::optional<Uuid> LevellingDelays::TakeDue(TimePoint now) {
  const std::optional<Uuid> due = ends_.FirstDue(now);
  if (due.has_value()) {
    ends_.Remove(*due);
  }
  return due;
}

}  // namespace kvorum::shards
