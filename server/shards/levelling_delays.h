#pragma once

#include <map>
#include <optional>
#include <vector>

#include "server/leader/deadlines.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::shards {

// Delays the levelling of exclusive topics while their nodes change, as the config
// levelling.delay.ms asks. Soft state of the leader. Owned by ShardManager; loop thread only.
class LevellingDelays {
 public:
  // If the nodes keep changing, a topic is levelled after this multiple of its delay.
  static constexpr int kLongestFactor = 10;

  // Records the topic's current nodes, and returns true if its levelling must wait.
  bool MustWait(TimePoint now, const MetadataImage& image, const Topic& topic);
  void Forget(const Uuid& topic_id);

  // Returns a topic whose delay has ended, once.
  std::optional<Uuid> TakeDue(TimePoint now);
  TimePoint NextDeadline() const { return ends_.Next(); }

 private:
  struct History {
    std::vector<BrokerEpoch> nodes;
    TimePoint first_change = kNever;  // since the last levelling
    TimePoint last_change{};
  };

  std::map<Uuid, History> histories_;
  controller::Deadlines<Uuid> ends_;
};

}  // namespace kvorum::shards
