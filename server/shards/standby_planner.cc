#include "server/shards/standby_planner.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "server/base/check.h"
#include "server/commands/brokers/leases.h"
#include "server/commands/claims/topic_settings.h"

namespace kvorum::shards {
namespace {

// Lives for one call of PlanStandbys, after the owners are planned.
class StandbyPlanner {
 public:
  explicit StandbyPlanner(OwnerPlan& plan) : plan_(plan) {
    // A failing node recovers by opening a partition. If there are too few to give it one, it would
    // otherwise never be a standby again.
    const bool admits_failing = plan_.topic.partition_count() < std::ssize(plan_.takers);
    double capacity = 0;
    for (const auto& [id, share] : plan_.shares) {
      positions_[&share] = nodes_.size();
      Node& node = nodes_.emplace_back(Node{.share = &share});
      node.is_candidate = share.takes && (admits_failing || !share.is_failing()) &&
                          share.report != nullptr && share.report->accepts_standbys;
      if (node.is_candidate) {
        capacity += share.capacity;
        racks_.insert(share.rack);
      }
      // A new leader learns of a node's standbys with its first renewal.
      awaits_reports_ |= share.takes && share.report == nullptr && share.history != nullptr &&
                         plan_.IsBefore(share.history->late_at());
    }
    for (Node& node : nodes_) {
      const double share = capacity > 0 ? node.share->capacity / capacity : 1;
      node.limit = ShareLimit(share, plan_.topic);
    }
  }

  void Plan() && {
    std::vector<Slot> slots = KeepStandbys();
    if (awaits_reports_ || racks_.empty()) {
      return;
    }
    Improve(slots, Goal::kRemoveFlaws);
    if (!plan_.hints.delays_levelling) {
      Improve(slots, Goal::kLevelAndSpread);
      Improve(slots, Goal::kLevel);
    }
  }

 private:
  // Levelling first moves the standbys that also spread the partitions of their owner better.
  enum class Goal : uint8_t { kRemoveFlaws, kLevelAndSpread, kLevel };

  struct Node {
    const Share* share = nullptr;
    bool is_candidate = false;
    int32_t limit = 0;  // of its standbys
    int32_t count = 0;
    Weight weight = 0;
    Weight weight_of_owner = 0;            // only while Choose runs
    std::map<Node*, Weight> backups = {};  // the standbys of its partitions
  };
  // A partition whose planned owner has the claim.
  struct Slot {
    int32_t index = 0;
    Node* owner = nullptr;
    Node* standby = nullptr;
  };
  // Whether a node has too many standbys, and whether it is in the owner's rack.
  using Flaws = std::pair<bool, bool>;

  Node* NodeOf(const Share* share) {
    return share == nullptr ? nullptr : &nodes_[positions_.at(share)];
  }

  static Flaws FlawsOf(const Node& node, const Node& owner, int32_t other_standbys) {
    return {other_standbys >= node.limit,
            !owner.share->rack.empty() && node.share->rack == owner.share->rack};
  }
  static Flaws FlawsOf(const Slot& slot) {
    return slot.standby == nullptr ? Flaws()
                                   : FlawsOf(*slot.standby, *slot.owner, slot.standby->count - 1);
  }

  static double UseOf(const Node& node, int32_t added = 0) {
    return (node.count + added) / node.share->capacity;
  }

  // `lowest_use` is a lower bound for the use of a node that gets one more standby.
  bool MayImprove(const Slot& slot, Goal goal, double lowest_use) const {
    if (goal != Goal::kRemoveFlaws) {
      return slot.standby != nullptr && slot.standby != slot.owner && slot.standby->is_candidate &&
             UseOf(*slot.standby) > lowest_use;
    }
    const auto [is_full, shares_rack] = FlawsOf(slot);
    const bool has_other_rack = racks_.size() > racks_.count(slot.owner->share->rack);
    return slot.standby == nullptr ||
           (!plan_.hints.delays_levelling && (is_full || (shares_rack && has_other_rack)));
  }

  void Improve(std::vector<Slot>& all_slots, Goal goal) {
    constexpr int kMaxChoicesPerTurn = 1'000;
    double lowest_use = std::numeric_limits<double>::infinity();
    for (const Node& node : nodes_) {
      lowest_use = node.is_candidate ? std::min(lowest_use, UseOf(node, 1)) : lowest_use;
    }
    std::vector<Slot*> slots;
    for (Slot& slot : all_slots) {
      if (MayImprove(slot, goal, lowest_use)) {
        slots.push_back(&slot);
      }
    }
    std::ranges::stable_sort(slots, std::greater<>(), [this](const Slot* slot) {
      return std::pair(slot->standby == nullptr, plan_.weights[slot->index]);
    });
    // Repeating a search that has failed would make each turn quadratic.
    std::set<std::pair<const Node*, const Node*>> searched_in_vain;
    for (Slot* slot : slots) {
      const std::pair<const Node*, const Node*> search(slot->owner, slot->standby);
      if (!MayImprove(*slot, goal, lowest_use) || searched_in_vain.contains(search)) {
        continue;
      }
      if (choice_count_ == kMaxChoicesPerTurn) {
        plan_.result.valid_until = plan_.hints.now;
        return;
      }
      if (Choose(*slot, goal)) {
        ++choice_count_;
      } else if (plan_.hints.declined.empty()) {
        searched_in_vain.insert(search);
      }
    }
  }

  // Returns true if `node` is a better standby than the one that the partition has.
  bool IsBetter(const Node& node, const Slot& slot, Goal goal) const {
    if (node.share->is_failing()) {
      return slot.standby == nullptr;
    }
    const Flaws flaws = FlawsOf(node, *slot.owner, node.count);
    if (goal == Goal::kRemoveFlaws) {
      return slot.standby == nullptr || flaws < FlawsOf(slot);
    }
    return node.share->declined == nullptr && flaws <= FlawsOf(slot) &&
           UseOf(node, 1) < UseOf(*slot.standby) &&
           (goal == Goal::kLevel || node.weight_of_owner < slot.standby->weight_of_owner);
  }

  void Count(const Slot& slot, int32_t difference) {
    const Weight weight = difference * plan_.weights[slot.index];
    slot.standby->count += difference;
    KVORUM_CHECK(slot.standby->count >= 0, "node {} loses a standby that it does not have",
                 slot.standby->share->id);
    slot.standby->weight += weight;
    if (slot.owner != nullptr) {
      slot.owner->backups[slot.standby] += weight;
    }
  }

  // Counts the standbys that stay, and removes the others. Returns the partitions that can get a
  // new one.
  std::vector<Slot> KeepStandbys() {
    std::vector<Slot> slots;
    const Topic& topic = plan_.topic;
    for (int32_t index = 0; index < topic.partition_count(); ++index) {
      const Claim* claim = plan_.tenures[index].claim;
      const auto has_claim = [claim](const Node* node) {
        return node != nullptr && claim != nullptr && claim->lease == node->share->epoch();
      };
      Slot slot{index, NodeOf(plan_.FindShare(plan_.owners[index])),
                NodeOf(plan_.FindStandby(index))};
      if (slot.standby == nullptr || slot.owner == nullptr || has_claim(slot.standby)) {
        slot.standby = nullptr;
        if (plan_.hints.reports.standbys().Find({topic.id, index}).has_value()) {
          plan_.result.standby_changes.emplace_back(index, std::nullopt);
        }
      } else if (slot.standby != slot.owner) {
        Count(slot, 1);
      }
      if (has_claim(slot.owner) && !plan_.IsSuspect(index)) {
        slots.push_back(slot);
      }
    }
    return slots;
  }

  // Returns false if no node is better than the partition's standby.
  bool Choose(Slot& slot, Goal goal) {
    const Weight weight = plan_.weights[slot.index];
    for (const auto& [node, of_owner] : slot.owner->backups) {
      node->weight_of_owner = of_owner;
    }
    Node* best = nullptr;
    std::tuple<bool, Flaws, double, double> lowest_cost;
    for (Node& node : nodes_) {
      if (!node.is_candidate || &node == slot.owner || &node == slot.standby ||
          node.count >= kMaxClaimsPerLease || node.share->HasDeclined(slot.index) ||
          !IsBetter(node, slot, goal)) {
        continue;
      }
      const std::tuple cost(node.share->is_failing(), FlawsOf(node, *slot.owner, node.count),
                            static_cast<double>(node.weight_of_owner) / node.share->capacity,
                            static_cast<double>(node.weight + weight) / node.share->capacity);
      if (best == nullptr || cost < lowest_cost) {
        best = &node;
        lowest_cost = cost;
      }
    }
    for (const auto& [node, of_owner] : slot.owner->backups) {
      node->weight_of_owner = 0;
    }
    if (best == nullptr) {
      return false;
    }
    if (slot.standby != nullptr) {
      Count(slot, -1);
    }
    slot.standby = best;
    Count(slot, 1);
    plan_.result.standby_changes.emplace_back(slot.index, best->share->epoch());
    return true;
  }

  OwnerPlan& plan_;
  std::vector<Node> nodes_;  // by id
  std::map<const Share*, size_t> positions_;
  std::set<std::string_view> racks_;  // of the candidates
  bool awaits_reports_ = false;
  int choice_count_ = 0;
};

}  // namespace

void PlanStandbys(OwnerPlan& plan) {
  KVORUM_CHECK(plan.weights.size() == plan.owners.size(), "the owners of topic {} are not planned",
               plan.topic.id);
  if (TopicSettings::Of(plan.image, plan.topic).has_standbys) {
    StandbyPlanner(plan).Plan();
  }
}

}  // namespace kvorum::shards
