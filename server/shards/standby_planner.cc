// The part of OwnerPlanner that chooses standbys, and gives them partitions (metadata rule X16).

#include <algorithm>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "server/metadata/claims/hand_over.h"
#include "server/metadata/claims/leases.h"
#include "server/metadata/claims/topic_settings.h"
#include "server/shards/owner_planner.h"

namespace kvorum::shards {

// Returns null if the partition has no standby that may remain one.
OwnerPlanner::Share* OwnerPlanner::FindStandby(int32_t index) {
  const std::optional<BrokerEpoch> epoch = hints_.reports.standbys().Find({topic_.id, index});
  const v1::LeaseRecord* lease = epoch.has_value() ? image_.claims().FindLease(*epoch) : nullptr;
  Share* share = lease == nullptr ? nullptr : FindShare(BrokerId(lease->broker_id()));
  return share != nullptr && share->lease == lease && !share->is_leaving &&
                 !share->HasDeclined(index) && !IsSuspect(index)
             ? share
             : nullptr;
}

// Returns the standby if it is to own the partition, because no running node has the claim and no
// other node is ready for it. Otherwise returns null.
OwnerPlanner::Share* OwnerPlanner::FindHeir(int32_t index, const Partition& partition) {
  const auto [claim, claimant, holder] = tenures_[index];
  if (claimant != nullptr && (holder == nullptr || !holder->is_replaced())) {
    return nullptr;
  }
  Share* standby = FindStandby(index);
  if (standby == nullptr || !standby->takes) {
    return nullptr;
  }
  const Share* planned = FindShare(PlannedOwner(partition));
  if (planned != nullptr && planned != standby && MayReceive(*planned, index, nullptr)) {
    if (!partition.is_reassigning() || IsTargetReady(partition)) {
      return nullptr;
    }
    causes_[index] = MoveCause::kCrash;
  }
  return standby;
}

// Lives for one call of PlanStandbys, after the owners are planned.
class OwnerPlanner::StandbyPlanner {
 public:
  explicit StandbyPlanner(OwnerPlanner& owners) : owners_(owners) {
    double capacity = 0;
    for (const auto& [id, share] : owners_.shares_) {
      positions_[&share] = nodes_.size();
      Node& node = nodes_.emplace_back(Node{.share = &share});
      node.is_candidate = share.takes && !share.is_failing() && share.report != nullptr &&
                          share.report->accepts_standbys;
      if (node.is_candidate) {
        capacity += share.capacity;
        racks_.insert(share.rack);
      }
      // A new leader learns of a node's standbys with its first renewal.
      awaits_reports_ |= share.takes && share.report == nullptr && share.history != nullptr &&
                         owners_.IsBefore(share.history->late_at());
    }
    for (Node& node : nodes_) {
      const double share = capacity > 0 ? node.share->capacity / capacity : 1;
      node.limit = 2 * share * owners_.topic_.partition_count();
    }
  }

  void Plan() && {
    constexpr int kMaxChoicesPerTurn = 1'000;
    std::vector<Slot> slots = KeepStandbys();
    if (awaits_reports_ || racks_.empty()) {
      return;
    }
    std::erase_if(slots, [this](const Slot& slot) { return !MayImprove(slot); });
    std::ranges::stable_sort(slots, std::greater<>(), [this](const Slot& slot) {
      return std::pair(slot.standby == nullptr, owners_.weights_[slot.index]);
    });
    int choices = 0;
    // Repeating a search that has failed for an owner would make each turn quadratic.
    std::set<std::tuple<const Node*, bool, Flaws>> searched_in_vain;
    for (const Slot& slot : slots) {
      const std::tuple search(slot.owner, slot.standby == nullptr, FlawsOf(slot));
      if (!MayImprove(slot) || searched_in_vain.contains(search)) {
        continue;
      }
      if (choices == kMaxChoicesPerTurn) {
        owners_.result_.valid_until = owners_.hints_.now;
        return;
      }
      if (Choose(slot)) {
        ++choices;
      } else if (owners_.hints_.declined.empty()) {
        searched_in_vain.insert(search);
      }
    }
  }

 private:
  struct Node {
    const Share* share = nullptr;
    bool is_candidate = false;
    double limit = 0;  // twice its share of the standbys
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

  bool MayImprove(const Slot& slot) const {
    const auto [is_full, shares_rack] = FlawsOf(slot);
    const bool has_other_rack = racks_.size() > racks_.count(slot.owner->share->rack);
    return slot.standby == nullptr ||
           (!owners_.hints_.delays_levelling && (is_full || (shares_rack && has_other_rack)));
  }

  void Count(const Slot& slot, int32_t difference) {
    const Weight weight = difference * owners_.weights_[slot.index];
    slot.standby->count += difference;
    slot.standby->weight += weight;
    if (slot.owner != nullptr) {
      slot.owner->backups[slot.standby] += weight;
    }
  }

  // Counts the standbys that stay, and removes the others. Returns the partitions that can get a
  // new one.
  std::vector<Slot> KeepStandbys() {
    std::vector<Slot> slots;
    const Topic& topic = owners_.topic_;
    for (int32_t index = 0; index < topic.partition_count(); ++index) {
      const Claim* claim = owners_.tenures_[index].claim;
      const auto has_claim = [claim](const Node* node) {
        return node != nullptr && claim != nullptr && claim->lease == node->share->epoch();
      };
      Slot slot{index, NodeOf(owners_.FindShare(owners_.owners_[index])),
                NodeOf(owners_.FindStandby(index))};
      if (slot.standby == nullptr || slot.owner == nullptr || has_claim(slot.standby)) {
        slot.standby = nullptr;
        if (owners_.hints_.reports.standbys().Find({topic.id, index}).has_value()) {
          owners_.result_.standby_changes.emplace_back(index, std::nullopt);
        }
      } else if (slot.standby != slot.owner) {
        Count(slot, 1);
      }
      if (has_claim(slot.owner) && !owners_.IsSuspect(index)) {
        slots.push_back(slot);
      }
    }
    return slots;
  }

  // Returns false if no node is better than the partition's standby.
  bool Choose(const Slot& slot) {
    const Weight weight = owners_.weights_[slot.index];
    for (const auto& [node, of_owner] : slot.owner->backups) {
      node->weight_of_owner = of_owner;
    }
    Node* best = nullptr;
    std::tuple<Flaws, double, double> lowest_cost;
    for (Node& node : nodes_) {
      if (!node.is_candidate || &node == slot.owner || &node == slot.standby ||
          node.count >= kMaxClaimsPerLease || node.share->HasDeclined(slot.index)) {
        continue;
      }
      const std::tuple cost(FlawsOf(node, *slot.owner, node.count),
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
    if (best == nullptr || (slot.standby != nullptr && std::get<0>(lowest_cost) >= FlawsOf(slot))) {
      return false;
    }
    if (slot.standby != nullptr) {
      Count(slot, -1);
    }
    Count({slot.index, slot.owner, best}, 1);
    owners_.result_.standby_changes.emplace_back(slot.index, best->share->epoch());
    return true;
  }

  OwnerPlanner& owners_;
  std::vector<Node> nodes_;  // by id
  std::map<const Share*, size_t> positions_;
  std::set<std::string_view> racks_;  // of the candidates
  bool awaits_reports_ = false;
};

void OwnerPlanner::PlanStandbys() {
  if (TopicSettings::Of(image_, topic_).has_standbys) {
    StandbyPlanner(*this).Plan();
  }
}

}  // namespace kvorum::shards
