#pragma once

#include <optional>
#include <vector>

#include "kvorum/v1/topic.pb.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The last moves of one topic, newest first.
using RecentMoves = std::vector<v1::TopicPlacement::Move>;

// The leader's soft state about exclusive topics, as far as queries show it. server/shards
// overrides it. The base class knows nothing, like a follower.
class ShardReports {
 public:
  ShardReports() = default;
  ShardReports(const ShardReports&) = default;
  ShardReports& operator=(const ShardReports&) = default;
  virtual ~ShardReports() = default;

  // Returns nullopt if the lease has not been renewed at this leader.
  virtual std::optional<v1::PartitionOwner::State> StateAt(
      BrokerEpoch /*lease*/, const PartitionKey& /*partition*/) const {
    return std::nullopt;
  }
  // Returns STATE_PARKED or STATE_SUSPECT if the failure rules hold the partition back.
  virtual v1::PartitionOwner::State StateWithoutNode(const PartitionKey& /*partition*/) const {
    return v1::PartitionOwner::STATE_UNASSIGNED;
  }
  virtual std::optional<BrokerEpoch> StandbyOf(const PartitionKey& /*partition*/) const {
    return std::nullopt;
  }
  virtual bool HasPreparedStandby(const PartitionKey& /*partition*/) const { return false; }
  // Returns nullopt if the leader has no estimate.
  virtual std::optional<double> LoadOf(const Claim& /*claim*/) const { return std::nullopt; }
  virtual RecentMoves MovesOf(const Uuid& /*topic_id*/) const { return {}; }
  virtual bool HasWitness(BrokerEpoch /*lease*/) const { return false; }
};

v1::PartitionOwner DescribeOwner(const MetadataImage& image, const ShardReports& reports,
                                 const Topic& topic, int32_t index);

// Describes how an exclusive topic is spread over its nodes.
v1::TopicPlacement DescribePlacement(const MetadataImage& image, const ShardReports& reports,
                                     const Topic& topic);

}  // namespace kvorum
