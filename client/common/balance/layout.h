#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "client/common/balance/planner.h"
#include "client/common/balance/topic_counts.h"

namespace kvorum::balance {

inline int64_t BytesOf(const Partition& partition) { return std::max<int64_t>(partition.bytes, 0); }

inline size_t WantedFactor(const Partition& partition) {
  return partition.factor > 0 ? static_cast<size_t>(partition.factor) : partition.replicas.size();
}

// The placement that a plan aims for. It starts as the current one, and a replica that returns to
// its broker costs nothing. It borrows the cluster, and lives for one PlanMoves.
class Layout {
 public:
  explicit Layout(const Cluster& cluster);

  const Cluster& cluster() const { return cluster_; }
  int32_t broker_count() const { return static_cast<int32_t>(cluster_.brokers.size()); }
  int32_t partition_count() const { return static_cast<int32_t>(cluster_.partitions.size()); }
  int32_t topic_count() const { return topic_count_; }
  const Broker& broker(int32_t index) const { return cluster_.brokers[index]; }
  const Partition& partition(int32_t index) const { return cluster_.partitions[index]; }
  const Replicas& target(int32_t index) const { return targets_[index]; }
  const std::vector<Load>& loads() const { return loads_; }
  const std::vector<int32_t>& active() const { return active_; }
  // Racks are numbered below broker_count(). A broker without a rack has one of its own.
  int32_t rack(int32_t index) const { return racks_[index]; }
  // Returns an active broker's capacity relative to the mean, or 1 if it is unknown or elastic.
  double weight(int32_t index) const { return weights_[index]; }
  // Topics with the same eligible brokers form a group. Groups are numbered from 0.
  int32_t group(int32_t topic) const { return topic_groups_[topic]; }
  int32_t group_count() const { return static_cast<int32_t>(groups_.size()); }
  // Returns the brokers that are active and eligible for group `index`.
  const std::vector<int32_t>& members(int32_t index) const { return groups_[index].members; }

  bool IsEligible(int32_t topic, int32_t index) const {
    return groups_[group(topic)].is_eligible[index];
  }
  bool IsMember(int32_t topic, int32_t index) const {
    return IsActive(index) && IsEligible(topic, index);
  }
  bool IsActive(int32_t index) const { return broker(index).role == Role::kActive; }
  bool IsLeaving(int32_t index) const { return broker(index).role >= Role::kRemoving; }
  // Returns true if the broker is active and has no rack, although another member of one of its
  // groups has one.
  bool LacksRack(int32_t index) const { return lacks_rack_[index]; }
  // Returns true if any partition has another target than its current replicas.
  bool HasChanges() const;
  // Counts the `replicas` other than `moved` that are in the rack of broker `index`.
  int Crowding(const Replicas& replicas, int32_t moved, int32_t index) const;
  // Returns the consent of the goal for which `moved` gets new replicas.
  Consent ConsentFor(const Partition& moved) const;
  // Returns what prevents broker `to` from receiving a replica of `moved`, if anything does.
  std::optional<Obstacle> CheckReceives(const Partition& moved, int32_t to) const;
  // Returns the best broker to join the target of a partition in place of `from`, which can be
  // kNoBroker. If there is none, returns kNoBroker and sets `obstacle`.
  int32_t ChooseDestination(int32_t index, int32_t from, Obstacle& obstacle) const;
  // Returns a number that grows with the broker's replicas of `topic` and then with its total load.
  double Fill(int32_t topic, int32_t index) const;

  void SetTarget(int32_t index, const Replicas& target);
  void Replace(int32_t index, int32_t from, int32_t to);

 private:
  struct Group {
    std::vector<bool> is_eligible;  // by broker
    std::vector<int32_t> members;
  };

  void FormGroups();
  void FindMissingRacks(const std::vector<int32_t>& peers);
  void Count(int32_t index, int32_t change);

  const Cluster& cluster_;
  const int32_t topic_count_;
  TopicCounts topic_counts_;
  std::vector<Group> groups_;
  std::vector<int32_t> topic_groups_;
  std::vector<Replicas> targets_;  // by partition
  std::vector<int32_t> active_;    // the active brokers
  std::vector<Load> loads_;        // by broker, like the following
  std::vector<int64_t> rooms_;
  std::vector<int32_t> racks_;
  std::vector<bool> lacks_rack_;
  std::vector<double> weights_;
  double total_bytes_ = 1;
  double total_replicas_ = 1;
};

}  // namespace kvorum::balance
