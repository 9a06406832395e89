#include "server/commands/placement/replica_leveling.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

namespace kvorum {
namespace {

// Ranks brokers by their replicas of one topic. It borrows its arguments, and lives for one call of
// LevelReplicas.
class ReplicaLeveler {
 public:
  ReplicaLeveler(const BrokersImage& brokers, const std::vector<BrokerId>& candidates,
                 std::map<BrokerId, int32_t> counts)
      : brokers_(brokers), candidates_(candidates) {
    for (size_t i = 0; i < candidates.size(); ++i) {
      const BrokerId id = candidates[i];
      ranks_[id] = {counts[id], i};
      racks_[RackOf(id)].insert(ranks_[id]);
    }
    for (const auto& [name, rack] : racks_) {
      emptiest_.insert(*rack.begin());
    }
  }

  // Replaces the replica at `place` if a suitable broker has at least `gap` replicas fewer. Returns
  // true if it has done so.
  bool Replace(BrokerList& replicas, size_t place, int32_t gap) {
    const BrokerId from = replicas[place];
    if (!ranks_.contains(from)) {
      return false;
    }
    const auto crowding = [&](std::string_view rack) {
      return std::ranges::count_if(replicas,
                                   [&](BrokerId id) { return id != from && RackOf(id) == rack; });
    };
    Rank best(ranks_[from].first - gap, candidates_.size());
    for (auto first = emptiest_.begin(); first != emptiest_.end() && *first < best; ++first) {
      const std::string_view name = RackOf(candidates_[first->second]);
      const std::set<Rank>& rack = racks_[name];
      const auto found = std::ranges::find_if(
          rack, [&](const Rank& rank) { return !Contains(replicas, candidates_[rank.second]); });
      if (found != rack.end() && crowding(name) <= crowding(RackOf(from))) {
        best = std::min(best, *found);
      }
    }
    if (best.second == candidates_.size()) {
      return false;
    }
    replicas[place] = candidates_[best.second];
    Add(from, -1);
    Add(replicas[place], 1);
    return true;
  }

 private:
  using Rank = std::pair<int32_t, size_t>;  // (replicas, index into candidates_)

  std::string_view RackOf(BrokerId id) const { return brokers_.Find(id)->rack; }

  void Add(BrokerId id, int32_t change) {
    std::set<Rank>& rack = racks_[RackOf(id)];
    Rank& rank = ranks_[id];
    emptiest_.erase(*rack.begin());
    rack.erase(rank);
    rank.first += change;
    rack.insert(rank);
    emptiest_.insert(*rack.begin());
  }

  const BrokersImage& brokers_;
  const std::vector<BrokerId>& candidates_;
  std::map<BrokerId, Rank> ranks_;
  std::map<std::string_view, std::set<Rank>> racks_;
  std::set<Rank> emptiest_;  // the first broker of each rack
};

}  // namespace

void LevelReplicas(const PartitionList& before, const BrokersImage& brokers,
                   const std::vector<BrokerId>& candidates, std::vector<BrokerList>& partitions) {
  std::map<BrokerId, int32_t> counts;
  const auto count = [&counts](const BrokerList& replicas) {
    for (const BrokerId id : replicas) {
      ++counts[id];
    }
  };
  for (auto next = before.From(before.size() - kRecentPartitions); next != before.end(); ++next) {
    count(next->partition.replicas);
  }
  std::ranges::for_each(partitions, count);
  ReplicaLeveler leveler(brokers, candidates, std::move(counts));
  // A topic that grows in small steps is uneven only until its stripe is complete. A larger gap
  // keeps that stripe, in which each broker leads in turn.
  const int32_t gap = before.size() == 0 ? 2 : 3;
  // Followers are replaced first, because the stripe has spread the leaders.
  for (const size_t first : {1U, 0U}) {
    for (bool has_changed = true; std::exchange(has_changed, false);) {
      for (BrokerList& replicas : partitions) {
        for (size_t place = first; place < replicas.size(); ++place) {
          has_changed = leveler.Replace(replicas, place, gap) || has_changed;
        }
      }
    }
  }
}

}  // namespace kvorum
