#pragma once

#include <map>
#include <optional>

#include "absl/status/status.h"
#include "kvorum/v1/quorum.pb.h"
#include "server/base/kafka_profile.h"
#include "server/metadata/metadata_image.h"
#include "server/node/known_peers.h"
#include "server/node/quorum_changes.h"
#include "server/node/voter_policy.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// The settings that decide which controllers may vote.
struct PromotionConfig {
  std::optional<Uuid> kafka_directory_id;  // absent unless the node runs with Kafka's files
  std::map<NodeId, raft::PeerAddress> static_voters;
  bool auto_join = false;
};

// Makes the voters follow the settings (raft rules M8 and M9). The leader takes the ordinary steps
// of `replace-disk`, `add-voter` or `remove-voter`, so Raft checks each of them. Owned by Node;
// loop thread only. Deterministic.
class Promotions {
 public:
  Promotions(const PromotionConfig& config, const raft::RaftConfig& raft);

  // Returns what this node tells the leader.
  const std::optional<KafkaProfile>& profile() const { return profile_; }
  bool asks_to_vote() const { return asks_to_vote_; }
  // Decides whether this node asks to vote. REQUIRES: it has caught up with a leader.
  void OnCaughtUp(const raft::VoterSet& voters, const KafkaImage& kafka);
  // Returns true if this directory may replace a voter because it has that voter's Kafka directory
  // id. The caller stores this right, so that it survives a restart, and then reports it back.
  bool inherits_vote() const { return inherits_vote_; }
  void set_has_stored_inheritance(bool is_stored) { has_stored_inheritance_ = is_stored; }

  // Returns the change that the leader should make for the sender of `fetch`, if any.
  std::optional<QuorumCommand> NextStep(TimePoint now, const raft::FetchRequest& fetch,
                                        const raft::RaftCore& core, const KnownPeers& peers,
                                        const KafkaImage& kafka);
  // Returns the removal of a voter that the files no longer name, if it is due.
  std::optional<QuorumCommand> NextRemoval(TimePoint now, const raft::RaftCore& core,
                                           const KnownPeers& peers, const KafkaImage& kafka);
  // Fails if the list of a static quorum would make the leader remove the new voter `node` again.
  absl::Status CheckMayAdd(TimePoint now, NodeId node, const raft::RaftCore& core,
                           const KnownPeers& peers, const KafkaImage& kafka) const;
  // Marks the voters of a static quorum that this node's file omits, and on the leader those whose
  // own files differ from the voters.
  void DescribeLists(const raft::RaftCore& core, const KnownPeers& peers, const KafkaImage& kafka,
                     v1::DescribeQuorumResponse& quorum) const;

  // Adds the newcomer whose predecessor this leader has just removed, so that a hand-back between
  // the two steps does not lose a voter.
  raft::VoterSet WithSuccessor(const raft::VoterSet& voters) const;
  // Call it in every turn.
  void ExpireSuccessor(TimePoint now, const raft::RaftCore& core);

 private:
  struct Successor {
    raft::Voter voter;
    TimePoint deadline;
  };

  VoterSituation Assess(TimePoint now, const raft::RaftDescription& quorum, const KnownPeers& peers,
                        const KafkaImage& kafka) const;
  bool IsEntitled(const raft::FetchRequest& fetch, const VoterSituation& situation,
                  const KafkaImage& kafka) const;
  bool IsReplaced(TimePoint now, const raft::ReplicaDescription& voter, const ReplicaKey& newcomer,
                  const KnownPeers& peers) const;

  const PromotionConfig& config_;
  const raft::RaftConfig& raft_;
  std::optional<KafkaProfile> profile_;
  bool has_voted_ = false;  // in this process
  bool asks_to_vote_ = false;
  bool inherits_vote_ = false;
  bool has_stored_inheritance_ = false;
  std::optional<Successor> successor_;
  ReplicaKey current_;  // the newcomer whose turn it is
  TimePoint turn_end_{};
  TimePoint next_step_{};
  TimePoint next_removal_{};
};

}  // namespace kvorum
