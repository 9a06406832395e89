#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "client/common/balance/planner.h"

namespace kvorum::balance {

inline constexpr int32_t kNoBroker = -1;

inline bool Has(const Replicas& replicas, int32_t broker) {
  return std::find(replicas.begin(), replicas.end(), broker) != replicas.end();
}

// The cluster as it will be after the moves that are planned so far. It lives for one PlanMoves.
class Layout {
 public:
  explicit Layout(Cluster cluster);

  const Cluster& cluster() const { return cluster_; }
  int32_t broker_count() const { return static_cast<int32_t>(cluster_.brokers.size()); }
  int32_t partition_count() const { return static_cast<int32_t>(cluster_.partitions.size()); }
  const Broker& broker(int32_t index) const { return cluster_.brokers[index]; }
  const Partition& partition(int32_t index) const { return cluster_.partitions[index]; }
  const Load& load(int32_t index) const { return plan_.loads[index]; }
  MovePlan& plan() { return plan_; }

  bool IsLeaving(int32_t index) const { return broker(index).role >= Role::kRemoving; }
  // Counts the `replicas` other than `moved` that stay in the rack of broker `index`.
  int Crowding(const Replicas& replicas, int32_t moved, int32_t index) const;
  // Counts the replicas of `topic` on broker `index`.
  int32_t TopicCount(int32_t topic, int32_t index) const;
  // Returns what prevents broker `to` from receiving a replica of `moved`, if anything does.
  std::optional<Obstacle> CheckReceives(const Partition& moved, int32_t to, Consent consent) const;
  // Returns the best broker to join `replicas` in place of `from`, which can be kNoBroker. If there
  // is none, returns kNoBroker and sets `obstacle`.
  int32_t ChooseDestination(const Partition& moved, const Replicas& replicas, int32_t from,
                            Consent consent, Obstacle& obstacle) const;
  // Returns a number that grows with the broker's share of all bytes and of all replicas.
  double Fill(int32_t index) const;

  // Adds a move to the plan, and assumes that it completes.
  void Apply(int32_t index, const Replicas& target, Goal goal);

 private:
  void Count(const Partition& counted, int32_t change);

  Cluster cluster_;
  MovePlan plan_;
  std::vector<int32_t> racks_;   // by broker
  std::vector<double> weights_;  // by broker: its capacity relative to the mean
  std::vector<std::vector<std::pair<int32_t, int32_t>>> topic_counts_;  // sorted (broker, count)
  double total_bytes_ = 1;
  double total_replicas_ = 1;
};

// Plans the moves for racks, load and leaders. REQUIRES: the cluster requests a rebalance.
void Rebalance(Layout& layout);

}  // namespace kvorum::balance
