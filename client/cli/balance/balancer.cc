#include "client/cli/balance/balancer.h"

#include <fmt/format.h>

#include <algorithm>
#include <climits>
#include <deque>
#include <optional>
#include <set>
#include <utility>

namespace kvorum::client::cli {
namespace {

// Implements the steps of Balance. The layout must outlive it.
class Balancer {
 public:
  Balancer(ReplicaLayout& layout, int max_changed)
      : brokers_(layout.brokers), has_racks_(layout.HasRacks()), changes_left_(max_changed) {
    for (const auto& [id, broker] : brokers_) {
      if (IsBalanced(id)) {
        racks_[RackOf(id)].emplace(broker.replicas, id);
      }
    }
    std::map<std::string, int> sizes;
    for (const PlacedPartition& partition : layout.partitions) {
      ++sizes[partition.topic];
    }
    // Interleave the topics, so that a new broker gets partitions from every topic.
    std::multimap<double, PlacedPartition*> interleaved;
    for (PlacedPartition& partition : layout.partitions) {
      interleaved.emplace((partition.index + 0.5) / sizes[partition.topic], &partition);
    }
    for (const auto& [place, partition] : interleaved) {
      partitions_.push_back(partition);
    }
  }

  void EmptyBrokers() {
    for (PlacedPartition* partition : partitions_) {
      for (const int32_t from : partition->replicas) {
        const BrokerShare& broker = brokers_.at(from);
        if (broker.part != BrokerShare::Part::kEmptied) {
          continue;
        }
        if (const std::optional<int32_t> to = BestTarget(*partition, from)) {
          MoveReplica(*partition, from, *to, fmt::format("{} is {}", from, broker.state));
        }
      }
    }
  }

  void SpreadOverRacks() {
    for (PlacedPartition* partition : partitions_) {
      std::vector<int32_t> fullest_first = partition->replicas;
      std::stable_sort(fullest_first.begin(), fullest_first.end(),
                       [this](int32_t a, int32_t b) { return LoadOf(a) > LoadOf(b); });
      for (const int32_t from : fullest_first) {
        const int others = OthersInRack(*partition, from, from);
        const auto to =
            others > 0 && IsBalanced(from) ? BestTarget(*partition, from) : std::nullopt;
        if (to.has_value() && OthersInRack(*partition, from, *to) < others) {
          MoveReplica(*partition, from, *to,
                      fmt::format("rack {} had {} of its replicas", RackOf(from), others + 1));
        }
      }
    }
  }

  // Evens out the replica counts. Moves from above the mean to below it come first, because any
  // other move may need a second one.
  void EvenOutReplicas() {
    int sum = 0;
    int count = 0;
    for (const auto& [id, broker] : brokers_) {
      sum += IsBalanced(id) ? broker.replicas : 0;
      count += int{IsBalanced(id)};
    }
    const int mean = sum / std::max(count, 1);
    RelieveFullest(mean, mean);
    RelieveFullest(mean + 1, mean + 1);
    while (RelieveFullest(0, INT_MAX)) {
    }
  }

  // Evens out the preferred leaders. It closes the widest gaps first, and prefers partitions that
  // already change.
  void EvenOutLeaders() {
    std::stable_partition(partitions_.begin(), partitions_.end(),
                          [](const PlacedPartition* p) { return !p->reasons.empty(); });
    for (int gap = static_cast<int>(partitions_.size()); gap >= 2;) {
      bool has_changed = false;
      for (PlacedPartition* partition : partitions_) {
        has_changed = PreferAnother(*partition, gap) || has_changed;
      }
      gap = has_changed ? gap : (gap + 1) / 2;
    }
  }

 private:
  using ByLoad = std::set<std::pair<int, int32_t>>;  // (replica count, broker id)

  bool IsBalanced(int32_t id) const { return brokers_.at(id).part == BrokerShare::Part::kBalanced; }
  int LoadOf(int32_t id) const { return brokers_.at(id).replicas; }
  std::string_view RackOf(int32_t id) const {
    return has_racks_ ? std::string_view(brokers_.at(id).rack) : std::string_view();
  }
  bool MayChange(const PlacedPartition& partition) const {
    return partition.is_movable && (changes_left_ > 0 || !partition.reasons.empty());
  }

  // Counts the replicas other than `moved` that stay in the rack of `broker`.
  int OthersInRack(const PlacedPartition& partition, int32_t moved, int32_t broker) const {
    return static_cast<int>(
        std::count_if(partition.replicas.begin(), partition.replicas.end(), [&](int32_t id) {
          return id != moved && RackOf(id) == RackOf(broker) &&
                 brokers_.at(id).part != BrokerShare::Part::kEmptied;
        }));
  }

  // Returns the least loaded broker in the racks with the fewest replicas of `partition`.
  std::optional<int32_t> BestTarget(const PlacedPartition& partition, int32_t from) const {
    if (!MayChange(partition)) {
      return std::nullopt;
    }
    std::optional<int32_t> best;
    std::pair<int, int> least(INT_MAX, INT_MAX);
    for (const auto& [name, rack] : racks_) {
      const auto free = std::find_if(rack.begin(), rack.end(), [&](const auto& broker) {
        return std::count(partition.replicas.begin(), partition.replicas.end(), broker.second) == 0;
      });
      if (free == rack.end()) {
        continue;
      }
      if (const std::pair cost(OthersInRack(partition, from, free->second), free->first);
          cost < least) {
        least = cost;
        best = free->second;
      }
    }
    return best;
  }

  // Moves replicas from the most loaded broker, while it has more than `floor`, to brokers with
  // fewer than `ceiling`. Each replica is tried once. Returns true if any replica moved.
  bool RelieveFullest(int floor, int ceiling) {
    std::map<int32_t, std::deque<PlacedPartition*>> untried;
    ByLoad givers;
    for (PlacedPartition* partition : partitions_) {
      for (const int32_t id : partition->replicas) {
        if (MayChange(*partition) && IsBalanced(id)) {
          untried[id].push_back(partition);
          givers.emplace(LoadOf(id), id);
        }
      }
    }
    bool has_moved = false;
    while (!givers.empty() && givers.rbegin()->first > floor) {
      const int32_t from = givers.extract(std::prev(givers.end())).value().second;
      PlacedPartition& partition = *untried[from].front();
      untried[from].pop_front();
      const std::optional<int32_t> to = BestTarget(partition, from);
      if (to.has_value() && LoadOf(*to) < std::min(ceiling, LoadOf(from) - 1) &&
          OthersInRack(partition, from, *to) <= OthersInRack(partition, from, from)) {
        MoveReplica(partition, from, *to,
                    fmt::format("they had {} and {} replicas", LoadOf(from), LoadOf(*to)));
        has_moved = true;
      }
      if (!untried[from].empty()) {
        givers.emplace(LoadOf(from), from);
      }
    }
    return has_moved;
  }

  // Prefers the replica whose broker has the fewest preferred leaderships, if it has at least `gap`
  // fewer than the current one. Returns true if the partition changed.
  bool PreferAnother(PlacedPartition& partition, int gap) {
    int32_t& first = partition.replicas.front();
    if (!MayChange(partition) || !IsBalanced(first)) {
      return false;
    }
    const auto leaders = [this](int32_t id) {
      return IsBalanced(id) ? brokers_.at(id).leaders : INT_MAX;
    };
    int32_t& least =
        *std::min_element(partition.replicas.begin(), partition.replicas.end(),
                          [&](int32_t a, int32_t b) { return leaders(a) < leaders(b); });
    if (leaders(first) - leaders(least) < gap) {
      return false;
    }
    Explain(partition, fmt::format("leader {} to {}: they were preferred {} and {} times", first,
                                   least, leaders(first), leaders(least)));
    --brokers_.at(first).leaders;
    ++brokers_.at(least).leaders;
    std::swap(first, least);
    return true;
  }

  void MoveReplica(PlacedPartition& partition, int32_t from, int32_t to, const std::string& why) {
    Explain(partition, fmt::format("{} to {}: {}", from, to, why));
    for (const auto& [id, change] : {std::pair(from, -1), std::pair(to, 1)}) {
      BrokerShare& broker = brokers_.at(id);
      if (IsBalanced(id)) {
        racks_[RackOf(id)].erase({broker.replicas, id});
        racks_[RackOf(id)].emplace(broker.replicas + change, id);
      }
      broker.replicas += change;
      broker.leaders += partition.replicas.front() == from ? change : 0;
    }
    std::replace(partition.replicas.begin(), partition.replicas.end(), from, to);
  }

  void Explain(PlacedPartition& partition, std::string reason) {
    changes_left_ -= int{partition.reasons.empty()};
    partition.reasons.push_back(std::move(reason));
  }

  std::map<int32_t, BrokerShare>& brokers_;
  const bool has_racks_;
  int changes_left_;
  std::map<std::string_view, ByLoad> racks_;  // the balanced brokers
  std::vector<PlacedPartition*> partitions_;
};

}  // namespace

void ReplicaLayout::Add(PlacedPartition partition) {
  for (const int32_t id : partition.replicas) {
    ++brokers[id].replicas;
  }
  ++brokers[partition.replicas.front()].leaders;
  partitions.push_back(std::move(partition));
}

bool ReplicaLayout::HasRacks() const {
  return std::none_of(brokers.begin(), brokers.end(), [](const auto& broker) {
    return broker.second.part == BrokerShare::Part::kBalanced && broker.second.rack.empty();
  });
}

ReplicaLayout Balance(ReplicaLayout layout, int max_changed) {
  Balancer balancer(layout, max_changed);
  balancer.EmptyBrokers();
  balancer.SpreadOverRacks();
  balancer.EvenOutReplicas();
  balancer.EvenOutLeaders();
  return layout;
}

}  // namespace kvorum::client::cli
