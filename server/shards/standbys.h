#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "server/base/persistent_map.h"
#include "server/metadata/topics/topics_image.h"

namespace kvorum::shards {

// The lease that stands by for each partition. Soft state of the leader, because a new leader
// learns it from the nodes. A copy is cheap, and any thread can read it.
class Standbys {
 public:
  std::optional<BrokerEpoch> Find(const PartitionKey& partition) const;
  // Returns the partitions of a lease, sorted.
  std::vector<PartitionKey> OfLease(BrokerEpoch lease) const;
  bool HasAny(const Uuid& topic_id) const;

  void Set(const PartitionKey& partition, std::optional<BrokerEpoch> lease);
  void ForgetLease(BrokerEpoch lease);
  void ForgetTopic(const Uuid& topic_id);

 private:
  PersistentMap<PartitionKey, BrokerEpoch> by_partition_;
  PersistentMap<std::pair<BrokerEpoch, PartitionKey>, Nothing> by_lease_;
};

}  // namespace kvorum::shards
