#pragma once

#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "server/shards/assignment.h"
#include "server/shards/failure_rules.h"

namespace kvorum::shards {

// Weights are integers, so that equal ones compare as equal.
using Weight = int64_t;
inline constexpr Weight kMeanWeight = 1 << 20;

// Only the nodes of the first rank that has any members get new partitions.
enum class Rank : uint8_t {
  kWorking,
  kOnProbation,
  kDrained,
  kBlocked,
  kLate,
  kLateAndDrained,
  kUnavailable
};

// The cost of changing a partition's planned owner, in ascending order.
enum class MoveCost : uint8_t { kUnassigned, kUnclaimed, kOpening, kOpen, kBlamed, kHandingOver };

// Returns the most partitions that a node gets while another can take them, which is twice its part
// of the capacity (metadata rule X10).
int32_t ShareLimit(double part, const Topic& topic);

// One registered node that serves the topic, and the partitions that it is planned to own.
struct Share {
  BrokerId id;
  const v1::LeaseRecord* lease = nullptr;
  const NodeReport* report = nullptr;
  const NodeHistory* history = nullptr;
  const std::set<int32_t>* declined = nullptr;
  Rank rank = Rank::kWorking;
  bool is_leaving = false;  // it must give its partitions up
  bool takes = false;       // it can get new partitions
  bool is_reserve = false;  // it gets those that the takers have no capacity for
  std::string_view rack = {};
  double capacity = 1;
  Weight weight = 0;    // of its partitions
  double variance = 0;  // of that weight
  Weight fair_weight = 1;
  int32_t count = 0;
  int32_t limit = 0;  // see ShareLimit
  int32_t claim_count = 0;
  int32_t count_elsewhere = 0;  // in other topics
  int32_t broken_count = 0;
  // Indexes are negated, because a node opens and prepares its highest partitions last.
  absl::btree_set<std::pair<MoveCost, int32_t>> movable = {};
  // Its open partitions by their crashes, which it could give to a node that serves nothing.
  std::vector<std::pair<int, int32_t>> offers = {};
  std::vector<int32_t> trials = {};  // the suspects that it is trying

  bool HasDeclined(int32_t index) const { return declined != nullptr && declined->contains(index); }
  bool has_room() const { return count < limit; }
  BrokerEpoch epoch() const { return BrokerEpoch(lease->broker_epoch()); }
  Weight excess() const { return weight - fair_weight; }
  double Use(Weight added = 0) const {
    return static_cast<double>(weight + added) / static_cast<double>(fair_weight);
  }
  bool is_replaced() const { return history != nullptr && history->is_replaced; }
  bool is_failing() const { return history != nullptr && history->is_failing(); }
};

struct Tenure {
  const Claim* claim = nullptr;      // it can be on a deleted topic of the same name
  const Broker* claimant = nullptr;  // set if the claim is on this topic, and its node registered
  Share* holder = nullptr;           // the claimant's share, if it has one
};
using LeaseHolder = std::pair<BrokerEpoch, Tenure>;  // without a claim

struct SmallerShare {
  bool operator()(const Share* a, const Share* b) const {
    return std::tuple(a->excess(), a->count_elsewhere, a->id) <
           std::tuple(b->excess(), b->count_elsewhere, b->id);
  }
};
using Shares = std::set<Share*, SmallerShare>;

// The plan for the owners of one topic, which Placement, Trials, Levelling and StandbyPlanner fill
// in turn. Lives for one call of AssignOwners.
struct OwnerPlan {
  // Finds the nodes and their claims. No partition has a planned owner yet.
  OwnerPlan(const Topic& planned_topic, const ActiveBrokers& brokers, const AssignmentHints& known);

  // `likely` saves the search if it is the result.
  Share* FindShare(BrokerId id, Share* likely = nullptr);
  // Returns null if the partition has no standby that may remain one.
  Share* FindStandby(int32_t index);
  bool IsDrained(BrokerId id) const;
  bool IsLedByClaimant(int32_t index, const Partition& partition) const;
  int CrashCount(int32_t index) const;
  bool IsSuspect(int32_t index) const;
  // Returns true if the failure rules keep the partition parked.
  bool IsCulprit(int32_t index);
  bool IsBroken(int32_t index) const;
  bool IsChosenFor(int32_t index, BrokerId node) const;
  // Returns true if `end` is still to come, and then limits the validity of the plan to it.
  bool IsBefore(TimePoint end);

  // Plans `share` as the owner. Levelling does not move a partition without a `cost`.
  void Add(int32_t index, Share& share, std::optional<MoveCost> cost);
  void ChangeCount(Share& share, int32_t index, int32_t difference);
  void LeaveWithClaimant(int32_t index);
  // Adds the records and moves that carry the plan out to `result`.
  void AddRecords();

  const Topic& topic;
  const ActiveBrokers& active;
  const MetadataImage& image;
  const AssignmentHints& hints;
  const std::set<int32_t> parked;
  std::vector<BrokerId> owners;   // by partition
  std::vector<Weight> weights;    // by partition
  std::vector<double> variances;  // of the weights
  std::vector<Tenure> tenures;    // by partition
  double total_capacity = 0;      // of the takers and the reserves
  std::map<int32_t, MoveCause> causes;
  std::map<BrokerId, Share> shares;
  Shares takers;
  Shares reserves;
  // The moves whose target is not ready, by their target and their owner.
  std::map<std::pair<BrokerId, BrokerId>, std::vector<int32_t>> cancellable;
  Assignment result;

 private:
  std::vector<LeaseHolder> FindNodes();
  Share MakeShare(const Broker& broker, const v1::LeaseRecord& lease);
  bool MustWaitForNodes();
  void FindTenures(const std::vector<LeaseHolder>& holders);
  MoveCause CauseOfLeaving(int32_t index, BrokerId from);
  PartitionTarget StateFor(BrokerId owner, int32_t index, const Partition& partition) const;
};

}  // namespace kvorum::shards
