#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/base/time.h"
#include "server/metadata/metadata_image.h"
#include "server/shards/suspects.h"

namespace kvorum::shards {

// The leader's observations of the process that holds one lease.
struct NodeHistory {
  BrokerId id;
  std::string name;
  std::string principal;
  std::string identity;  // the same after a restart of the process
  std::string service;   // its topics
  Duration lease{};
  TimePoint since{};
  TimePoint last_renewal{};
  std::map<PartitionKey, TimePoint> opened;  // the partitions that it serves, and since when
  std::set<PartitionKey> pending;            // those that it is preparing or opening
  int failed_attempts = 0;                   // since it last opened a partition
  bool is_adopted = false;                   // its lease is older than this leadership
  bool is_replaced = false;  // its identity has registered again, so it has probably crashed
  bool is_excused = false;   // the end of its lease will not count as a crash
  bool is_stranger = false;  // it is on probation for the crashes of other identities
  bool is_proven = false;    // see ClaimPartitionsResponse

  bool is_failing() const { return failed_attempts > 0 && opened.empty(); }
  TimePoint late_at() const { return last_renewal + lease / 2; }
};

// Attributes crashes to nodes and partitions, and decides which nodes are on probation and which
// partitions are suspects (metadata rules X9 to X11 and X15). Soft state of the leader. Owned by
// ShardManager; loop thread only. Deterministic.
class FailureRules {
 public:
  static constexpr Duration kMemory = std::chrono::minutes(10);
  static constexpr Duration kLongestProbation = std::chrono::minutes(5);

  // The facts of one accepted renewal.
  struct Renewal {
    std::vector<PartitionKey> open;  // sorted
    std::set<PartitionKey> pending;
    std::vector<PartitionKey> declined;
    std::vector<PartitionKey> pending_standbys;
  };
  struct Changes {
    std::vector<PartitionKey> opened;
    std::vector<PartitionKey> closed;
    bool affects_plan = false;
  };

  // --- events ---
  // Adds a lease that an earlier leader has created. Its claims count as open for a long time.
  void Adopt(TimePoint now, const MetadataImage& image, const v1::LeaseRecord& lease);
  // Adds a new lease. Returns the earlier lease of the same identity, which counts as crashed.
  std::optional<BrokerEpoch> Register(TimePoint now, const MetadataImage& image,
                                      const v1::LeaseRecord& lease);
  Changes NoteRenewal(TimePoint now, const MetadataImage& image, BrokerEpoch lease,
                      Renewal renewal);
  void SetProven(BrokerEpoch lease) { nodes_.at(lease).is_proven = true; }
  // Counts a crash, unless the lease is excused or was already replaced. A witnessed crash cannot
  // be withdrawn.
  void NoteCrash(TimePoint now, const MetadataImage& image, BrokerEpoch lease, bool is_witnessed);
  // Counts the crash of a node that stops because it has failed, and still hands its partitions
  // over. `declined` are those that it has just failed to open.
  void NoteFailure(TimePoint now, const MetadataImage& image, BrokerEpoch lease,
                   const std::vector<PartitionKey>& declined);
  void Remove(BrokerEpoch lease);
  // Withdraws the crash of a process that is still running. Returns true if there was one.
  bool Withdraw(BrokerId id, BrokerEpoch lease, std::string_view principal);
  // Prevents the expiry of a lease from counting as a crash.
  void Excuse(BrokerEpoch lease) { nodes_.at(lease).is_excused = true; }
  void ForgetTopic(const Uuid& topic_id);

  // --- nodes ---
  const NodeHistory* Find(BrokerEpoch lease) const;
  // Returns the end of the node's probation, which is in the past if it has none.
  TimePoint ProbationEnd(const NodeHistory& node) const;
  // Returns true if the node's lease must expire although its witness has reported a crash, because
  // a poisonous partition could otherwise end one node after another without a pause.
  bool MustAwaitExpiry(BrokerEpoch lease) const;

  // --- partitions ---
  Suspects& suspects() { return suspects_; }
  const Suspects& suspects() const { return suspects_; }
  // Returns true if no node serves the partition, and a node that serves others has declined it.
  bool IsBroken(const PartitionKey& partition) const { return broken_.contains(partition); }

 private:
  struct Crash {
    BrokerEpoch lease;
    BrokerId id;
    std::string principal;
    std::string identity;
    std::string service;
    TimePoint time{};
    Duration life{};  // at least one lease
    bool was_trial = false;
    bool has_returned = false;  // it does not count against new identities
    std::vector<PartitionKey> blamed;
    bool is_witnessed = false;
  };
  struct Probation {
    int crash_count = 0;  // outside trials
    Duration length{};

    void Add(const Crash& crash);
  };
  // The probations that follow from crashes_.
  struct Probations {
    std::map<std::string, Probation> by_identity;
    std::map<std::string, Probation> of_strangers;  // by service
  };

  NodeHistory& AddNode(TimePoint now, const MetadataImage& image, const v1::LeaseRecord& lease);
  void AddCrash(TimePoint now, const MetadataImage& image, BrokerEpoch lease,
                const NodeHistory& node);
  void ForgetOldCrashes(TimePoint now);
  void UpdateOpened(TimePoint now, const std::vector<PartitionKey>& open, NodeHistory& node,
                    Changes& changes);
  // Returns true if the probation has just ended.
  bool EndStrangersProbation(TimePoint now, NodeHistory& node);
  const Probations& probations() const;

  std::map<BrokerEpoch, NodeHistory> nodes_;
  std::map<std::string, BrokerEpoch> newest_;  // the last lease of each identity
  std::deque<Crash> crashes_;                  // oldest first
  Suspects suspects_;
  std::set<PartitionKey> broken_;
  mutable std::optional<Probations> probations_;  // a cache
};

}  // namespace kvorum::shards
