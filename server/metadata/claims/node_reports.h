#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kvorum/v1/broker.pb.h"
#include "kvorum/v1/quorum.pb.h"
#include "kvorum/v1/topic.pb.h"
#include "server/base/persistent_map.h"
#include "server/base/time.h"
#include "server/metadata/claims/standbys.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The partitions of one topic that the failure rules keep without a node, as parked or suspect.
using HeldBackPartitions = std::map<int32_t, v1::PartitionOwner::State>;

// The load per second of some partitions.
using PartitionRates = std::map<PartitionKey, double>;

// The last moves of one topic, newest first.
using RecentMoves = std::vector<v1::TopicPlacement::Move>;

// Returns the partitions in `sets` that exist in an exclusive topic of that size.
std::vector<PartitionKey> ResolvePartitions(
    const MetadataImage& image, const google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets);

// Appends a partition to `sets`. The partitions of one topic must be added in sequence.
void AddToPartitionSets(const Topic& topic, int32_t index,
                        google::protobuf::RepeatedPtrField<v1::PartitionSet>& sets);

// Returns the name that operators see for a node, which is "broker ID" if it has none.
std::string NameOfNode(const MetadataImage& image, BrokerId id);

// The state of one node at its last renewal. See NodeProgress.
struct NodeReport {
  // Returns STATE_OPEN if the partition is not listed as unserved.
  v1::PartitionOwner::State StateOf(const PartitionKey& partition) const;

  std::map<PartitionKey, v1::PartitionOwner::State> unserved;
  std::set<int64_t> stalled_tokens;
  bool is_blocked = false;
  bool accepts_standbys = false;
  std::set<PartitionKey> prepared_standbys = {};
  PartitionRates loads = {};  // the leader's estimates for its partitions
};

// The last report for each lease, and the other soft state of the leader that queries show. A copy
// is cheap, and any thread can read it.
class NodeReports {
 public:
  // Stores the report of an accepted call. `image` includes the call's records. Returns true if the
  // report can change the assignment.
  bool Note(const MetadataImage& image, const v1::ClaimPartitionsRequest& request,
            const v1::ClaimPartitionsResponse& response, PartitionRates loads);
  void Forget(BrokerEpoch lease);
  void ForgetTopic(const Uuid& topic_id);
  void SetHeldBack(const Uuid& topic_id, HeldBackPartitions partitions);
  void SetMoves(const Uuid& topic_id, RecentMoves moves);
  Standbys& standbys() { return standbys_; }
  const Standbys& standbys() const { return standbys_; }

  // Returns null if the lease has not been renewed at this leader.
  const NodeReport* Find(BrokerEpoch lease) const;
  v1::PartitionOwner DescribeOwner(const MetadataImage& image, const Topic& topic,
                                   int32_t index) const;
  // Returns STATE_PARKED or STATE_SUSPECT if the failure rules hold the partition back, and
  // otherwise STATE_UNASSIGNED.
  v1::PartitionOwner::State StateWithoutNode(const PartitionKey& partition) const;
  bool HasPreparedStandby(const PartitionKey& partition) const;
  // Returns nullopt if the leader has no estimate.
  std::optional<double> LoadOf(const Claim& claim) const;
  RecentMoves MovesOf(const Uuid& topic_id) const;

 private:
  PersistentMap<BrokerEpoch, std::shared_ptr<const NodeReport>> by_lease_;
  PersistentMap<Uuid, std::shared_ptr<const HeldBackPartitions>> held_back_;
  PersistentMap<Uuid, std::shared_ptr<const RecentMoves>> moves_;
  Standbys standbys_;
};

}  // namespace kvorum
