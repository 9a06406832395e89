#include "server/metadata/claims/assignment.h"

#include <algorithm>
#include <deque>
#include <utility>

namespace kvorum {
namespace {

// The partitions that one broker will lead. Unclaimed ones are at the back and move first, because
// that interrupts no service.
struct PartitionShare {
  std::deque<int32_t> partitions;
  int32_t other_leaderships = 0;  // breaks ties, so that small topics spread too
  const std::set<int32_t>* declined = nullptr;

  std::pair<size_t, int32_t> load() const { return {partitions.size(), other_leaderships}; }
};
using PartitionShares = std::map<BrokerId, PartitionShare>;

// A broker that is drained or being removed is a candidate only if there is no other.
PartitionShares FindOwnerCandidates(const Topic& topic, const ActiveBrokers& active,
                                    const DeclinedPartitions& declined) {
  const BrokersImage& brokers = active.image.brokers();
  PartitionShares preferred;
  PartitionShares others;
  for (const auto& [epoch, lease] : active.image.claims().leases) {
    const BrokerId id(lease->broker_id());
    if (active.Contains(id) && brokers.Find(id)->epoch == epoch && Serves(*lease, topic)) {
      PartitionShare& share =
          (active.IsDrained(id) || brokers.removing.contains(id) ? others : preferred)[id];
      share.other_leaderships = active.image.topics().LoadOf(id).leaders;
      share.declined = declined.contains(id) ? &declined.at(id) : nullptr;
    }
  }
  return preferred.empty() ? others : preferred;
}

bool AcceptsPartition(const PartitionShare& share, int32_t partition) {
  return share.declined == nullptr || !share.declined->contains(partition);
}

// Returns null if no share qualifies.
template <typename Predicate>
PartitionShare* FindSmallestShare(PartitionShares& shares, Predicate qualifies) {
  PartitionShare* smallest = nullptr;
  for (auto& [id, share] : shares) {
    if (qualifies(share) && (smallest == nullptr || share.load() < smallest->load())) {
      smallest = &share;
    }
  }
  return smallest;
}

// Leaves each partition with its leader if possible, and otherwise adds it to the smallest share.
void FillShares(const Topic& topic, const ClaimsImage& claims, PartitionShares& shares) {
  std::vector<int32_t> orphans;
  for (const auto& [index, partition] : topic.partitions) {
    const auto leader = shares.find(partition.leader);
    if (leader == shares.end() || !AcceptsPartition(leader->second, index)) {
      orphans.push_back(index);
      continue;
    }
    PartitionShare& share = leader->second;
    --share.other_leaderships;
    if (claims.Find(*topic.name, index) == nullptr) {
      share.partitions.push_back(index);
    } else {
      share.partitions.push_front(index);
    }
  }
  for (const int32_t index : orphans) {
    const auto accepts = [index](const PartitionShare& share) {
      return AcceptsPartition(share, index);
    };
    if (PartitionShare* smallest = FindSmallestShare(shares, accepts)) {
      smallest->partitions.push_back(index);
    }
  }
}

// A broker that declines partitions takes none from a working one.
void LevelShares(PartitionShares& shares) {
  const auto is_working = [](const PartitionShare& share) { return share.declined == nullptr; };
  while (PartitionShare* smallest = FindSmallestShare(shares, is_working)) {
    PartitionShare& largest = std::ranges::max_element(shares, {}, [](const auto& entry) {
                                return entry.second.load();
                              })->second;
    if (largest.partitions.size() <= smallest->partitions.size() + 1) {
      return;
    }
    smallest->partitions.push_back(largest.partitions.back());
    largest.partitions.pop_back();
  }
}

}  // namespace

std::vector<v1::MetadataRecord> AssignOwners(const Topic& topic, const ActiveBrokers& active,
                                             const DeclinedPartitions& declined) {
  PartitionShares shares = FindOwnerCandidates(topic, active, declined);
  FillShares(topic, active.image.claims(), shares);
  LevelShares(shares);
  std::vector<BrokerId> owners(static_cast<size_t>(topic.partition_count()), kNoLeader);
  for (const auto& [id, share] : shares) {
    for (const int32_t index : share.partitions) {
      owners[index] = id;
    }
  }
  std::vector<v1::MetadataRecord> records;
  for (const auto& [index, partition] : topic.partitions) {
    if (owners[index] == partition.leader) {
      continue;
    }
    PartitionTarget target(partition);
    target.isr.clear();
    if (owners[index] != kNoLeader) {
      target.replicas = target.isr = {owners[index]};
    }
    records.push_back(
        ChangePartition({{topic.id, index}, partition, topic}, target, active).value());
  }
  return records;
}

}  // namespace kvorum
