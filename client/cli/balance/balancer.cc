#include "client/cli/balance/balancer.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "client/common/balance/planner.h"

namespace kvorum::client::cli {
namespace {

constexpr balance::Consent kByCount{.by_count = true, .accepts_write_pause = true};

balance::Role RoleOf(BrokerShare::Part part) {
  if (part == BrokerShare::Part::kEmptied) {
    return balance::Role::kRemoving;
  }
  return part == BrokerShare::Part::kBalanced ? balance::Role::kActive : balance::Role::kResting;
}

// Runs the planner on a layout, and records each move with its reason. The layout must outlive it.
class Proposer {
 public:
  Proposer(ReplicaLayout& layout, int max_changed) : layout_(layout), changes_left_(max_changed) {
    for (const auto& [id, broker] : layout.brokers) {
      ids_.push_back(id);
    }
    std::map<std::string, int> sizes;
    for (const PlacedPartition& partition : layout.partitions) {
      ++sizes[partition.topic];
      topics_.emplace(partition.topic, topics_.size());
    }
    // Interleave the topics, so that a proposal that is cut short still covers all of them.
    std::multimap<double, PlacedPartition*> interleaved;
    for (PlacedPartition& partition : layout.partitions) {
      interleaved.emplace((partition.index + 0.5) / sizes[partition.topic], &partition);
    }
    for (const auto& [place, partition] : interleaved) {
      partitions_.push_back(partition);
    }
  }

  void Propose() {
    const balance::MovePlan plan = balance::PlanMoves(ToCluster());
    for (const balance::Move& move : plan.moves) {
      PlacedPartition& partition = *partitions_[move.partition];
      if (changes_left_ > 0 || !partition.reasons.empty()) {
        changes_left_ -= int{partition.reasons.empty()};
        Apply(move, partition);
      }
    }
  }

 private:
  balance::Cluster ToCluster() const {
    balance::Cluster cluster;
    cluster.rebalance = kByCount;
    cluster.awaits_resting_brokers = false;  // a proposal cannot wait
    const bool has_racks = layout_.HasRacks();
    for (const auto& [id, broker] : layout_.brokers) {
      cluster.brokers.push_back(
          {.role = RoleOf(broker.part), .rack = has_racks ? broker.rack : "", .consent = kByCount});
    }
    for (const auto& [name, topic] : topics_) {
      std::vector<int32_t>& eligible = cluster.eligible_brokers[topic];
      for (int32_t index = 0; const auto& [id, broker] : layout_.brokers) {
        if (broker.topics.empty() || broker.topics.contains(name)) {
          eligible.push_back(index);
        }
        ++index;
      }
      if (eligible.size() == ids_.size()) {
        cluster.eligible_brokers.erase(topic);
      }
    }
    for (const PlacedPartition* placed : partitions_) {
      balance::Partition partition{.topic = topics_.at(placed->topic),
                                   .is_held = !placed->is_movable,
                                   .is_excluded = !placed->is_movable};
      for (const int32_t id : placed->replicas) {
        partition.replicas.push_back(
            static_cast<int32_t>(std::lower_bound(ids_.begin(), ids_.end(), id) - ids_.begin()));
      }
      partition.in_sync = partition.replicas;
      cluster.partitions.push_back(std::move(partition));
    }
    return cluster;
  }

  std::string Explain(balance::Goal goal, int32_t from, int32_t to) const {
    const BrokerShare& source = layout_.brokers.at(from);
    const BrokerShare& target = layout_.brokers.at(to);
    switch (goal) {
      case balance::Goal::kLeaders:
        return fmt::format("leader {} to {}: they were preferred {} and {} times", from, to,
                           source.leaders, target.leaders);
      case balance::Goal::kRacks:
        return fmt::format("{} to {}: rack {} had several of its replicas", from, to, source.rack);
      case balance::Goal::kLoad:
        return fmt::format("{} to {}: they had {} and {} replicas", from, to, source.replicas,
                           target.replicas);
      default:
        return fmt::format("{0} to {1}: {0} is {2}", from, to, source.state);
    }
  }

  // Each of these moves replaces one replica, or swaps the preferred leader with another replica.
  void Apply(const balance::Move& move, PlacedPartition& partition) {
    const auto [from, to] = std::ranges::mismatch(move.replicas, move.target);
    partition.reasons.push_back(Explain(move.goal, ids_[*from], ids_[*to]));
    layout_.Count(partition, -1);
    std::ranges::transform(move.target, partition.replicas.begin(),
                           [this](int32_t index) { return ids_[index]; });
    layout_.Count(partition, 1);
  }

  ReplicaLayout& layout_;
  int changes_left_;
  std::vector<int32_t> ids_;  // sorted; the planner identifies a broker by its index here
  std::map<std::string, int32_t> topics_;
  std::vector<PlacedPartition*> partitions_;
};

}  // namespace

void ReplicaLayout::Count(const PlacedPartition& partition, int change) {
  for (const int32_t id : partition.replicas) {
    brokers[id].replicas += change;
  }
  brokers[partition.replicas.front()].leaders += change;
}

void ReplicaLayout::Add(PlacedPartition partition) {
  Count(partition, 1);
  partitions.push_back(std::move(partition));
}

bool ReplicaLayout::HasRacks() const {
  return std::none_of(brokers.begin(), brokers.end(), [](const auto& broker) {
    return broker.second.part == BrokerShare::Part::kBalanced && broker.second.rack.empty();
  });
}

ReplicaLayout Balance(ReplicaLayout layout, int max_changed) {
  Proposer(layout, max_changed).Propose();
  return layout;
}

}  // namespace kvorum::client::cli
