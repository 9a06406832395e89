#include "server/shards/standbys.h"

namespace kvorum::shards {

std::optional<BrokerEpoch> Standbys::Find(const PartitionKey& partition) const {
  const BrokerEpoch* lease = by_partition_.Find(partition);
  return lease == nullptr ? std::nullopt : std::optional(*lease);
}

std::vector<PartitionKey> Standbys::OfLease(BrokerEpoch lease) const {
  std::vector<PartitionKey> partitions;
  for (auto next = by_lease_.lower_bound(std::pair(lease, PartitionKey()));
       next != by_lease_.end() && next->key.first == lease; ++next) {
    partitions.push_back(next->key.second);
  }
  return partitions;
}

bool Standbys::HasAny(const Uuid& topic_id) const {
  const auto first = by_partition_.lower_bound(PartitionKey{topic_id, 0});
  return first != by_partition_.end() && first->key.topic_id == topic_id;
}

void Standbys::Set(const PartitionKey& partition, std::optional<BrokerEpoch> lease) {
  if (const std::optional<BrokerEpoch> before = Find(partition)) {
    by_lease_.Erase(std::pair(*before, partition));
    by_partition_.Erase(partition);
  }
  if (lease.has_value()) {
    by_partition_.Insert(partition, *lease);
    by_lease_.Insert(std::pair(*lease, partition), {});
  }
}

void Standbys::ForgetLease(BrokerEpoch lease) {
  for (const PartitionKey& partition : OfLease(lease)) {
    Set(partition, std::nullopt);
  }
}

void Standbys::ForgetTopic(const Uuid& topic_id) {
  while (HasAny(topic_id)) {
    const PartitionKey first = by_partition_.lower_bound(PartitionKey{topic_id, 0})->key;
    Set(first, std::nullopt);
  }
}

}  // namespace kvorum::shards
