#pragma once

#include <map>
#include <optional>

#include "server/base/kafka_profile.h"
#include "server/metadata/metadata_image.h"
#include "server/node/known_peers.h"
#include "server/node/quorum_changes.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// The settings from Kafka's files that decide which controllers may vote.
struct PromotionConfig {
  std::optional<Uuid> kafka_directory_id;  // absent unless the node runs with Kafka's files
  std::map<NodeId, raft::PeerAddress> static_voters;
  bool auto_join = false;
};

// Makes a caught-up observer a voter if Kafka's files say that it is one (raft rule M8). The leader
// takes the ordinary steps of `replace-disk` or `add-voter`, so Raft checks each of them. Owned by
// Node; loop thread only. Deterministic.
class Promotions {
 public:
  Promotions(const PromotionConfig& config, const raft::RaftConfig& raft);

  // Returns what this node tells the leader.
  const std::optional<KafkaProfile>& profile() const { return profile_; }
  // Decides whether this node asks to vote. REQUIRES: it has caught up with a leader.
  void OnCaughtUp(const raft::VoterSet& voters, const KafkaImage& kafka);

  // Returns the change that the leader should make for the sender of `fetch`, if any.
  std::optional<QuorumCommand> NextStep(TimePoint now, const raft::FetchRequest& fetch,
                                        const raft::RaftCore& core, const KnownPeers& peers);

 private:
  bool IsEntitled(const raft::FetchRequest& fetch) const;
  bool IsReplaced(TimePoint now, const raft::ReplicaDescription& voter, const ReplicaKey& newcomer,
                  const KnownPeers& peers) const;

  const PromotionConfig& config_;
  const raft::RaftConfig& raft_;
  std::optional<KafkaProfile> profile_;
  bool has_voted_ = false;  // in this process
  bool is_named_in_log_ = false;
  ReplicaKey current_;  // the newcomer whose turn it is
  TimePoint turn_end_{};
  TimePoint next_step_{};
};

}  // namespace kvorum
