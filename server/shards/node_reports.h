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
#include "server/commands/claims/placement_view.h"
#include "server/metadata/metadata_image.h"
#include "server/shards/standbys.h"

namespace kvorum::shards {

// The partitions of one topic that the failure rules keep without a node, as parked or suspect.
using HeldBackPartitions = std::map<int32_t, v1::PartitionOwner::State>;

// The load per second of some partitions.
using PartitionRates = std::map<PartitionKey, double>;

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
class NodeReports final : public ShardReports {
 public:
  // Stores the report of an accepted call. `image` includes the call's records. Returns true if the
  // report can change the assignment.
  bool Note(const MetadataImage& image, const v1::ClaimPartitionsRequest& request,
            const v1::ClaimPartitionsResponse& response, PartitionRates loads);
  void NoteWitness(BrokerEpoch lease) { witnessed_.Insert(lease, {}); }
  void Forget(BrokerEpoch lease);
  void ForgetTopic(const Uuid& topic_id);
  void SetHeldBack(const Uuid& topic_id, HeldBackPartitions partitions);
  void SetMoves(const Uuid& topic_id, RecentMoves moves);
  Standbys& standbys() { return standbys_; }
  const Standbys& standbys() const { return standbys_; }

  // Returns null if the lease has not been renewed at this leader.
  const NodeReport* Find(BrokerEpoch lease) const;

  std::optional<v1::PartitionOwner::State> StateAt(BrokerEpoch lease,
                                                   const PartitionKey& partition) const override;
  v1::PartitionOwner::State StateWithoutNode(const PartitionKey& partition) const override;
  std::optional<BrokerEpoch> StandbyOf(const PartitionKey& partition) const override {
    return standbys_.Find(partition);
  }
  bool HasPreparedStandby(const PartitionKey& partition) const override;
  std::optional<double> LoadOf(const Claim& claim) const override;
  RecentMoves MovesOf(const Uuid& topic_id) const override;
  bool HasWitness(BrokerEpoch lease) const override { return witnessed_.Contains(lease); }

 private:
  PersistentMap<BrokerEpoch, std::shared_ptr<const NodeReport>> by_lease_;
  PersistentMap<Uuid, std::shared_ptr<const HeldBackPartitions>> held_back_;
  PersistentMap<Uuid, std::shared_ptr<const RecentMoves>> moves_;
  PersistentMap<BrokerEpoch, Nothing> witnessed_;
  Standbys standbys_;
};

}  // namespace kvorum::shards
