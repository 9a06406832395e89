#include "client/common/balance/steps.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <tuple>
#include <utility>

namespace kvorum::balance {
namespace {

Replicas Difference(const Replicas& all, const Replicas& removed) {
  Replicas rest;
  std::ranges::copy_if(all, std::back_inserter(rest),
                       [&](int32_t replica) { return !Has(removed, replica); });
  return rest;
}

// Splits the way of one partition to its target into moves.
class Route {
 public:
  Route(const Layout& layout, int32_t index)
      : layout_(layout),
        index_(index),
        partition_(layout.partition(index)),
        target_(layout.target(index)),
        replicas_(partition_.replicas),
        behind_(Difference(partition_.replicas, partition_.in_sync)) {}

  std::vector<Move> Moves() && {
    while (ChangeOneReplica()) {
    }
    ChangeLeader();
    for (Move& move : moves_) {
      move.waits_for = ObstacleOf(move);
    }
    // A repair does not wait for a leader that cannot be elected now.
    std::erase_if(moves_, [this](const Move& move) {
      return move.goal == Goal::kLeaders && move.waits_for.has_value() &&
             !layout_.cluster().rebalance.has_value();
    });
    return std::move(moves_);
  }

 private:
  // Returns the increase in crowding if `to` replaces `from`. Either can be kNoBroker.
  int AddedCrowding(int32_t from, int32_t to) const {
    return (to == kNoBroker ? 0 : layout_.Crowding(replicas_, from, to)) -
           (from == kNoBroker ? 0 : layout_.Crowding(replicas_, from, from));
  }

  Goal GoalOf(int32_t from, int32_t to) const {
    if (from != kNoBroker && layout_.IsLeaving(from)) {
      return layout_.broker(from).role == Role::kLost ? Goal::kHeal : Goal::kRemove;
    }
    if (from == kNoBroker || to == kNoBroker) {
      return Goal::kFactor;
    }
    return AddedCrowding(from, to) < 0 ? Goal::kRacks : Goal::kLoad;
  }

  // Replaces, adds or drops one replica. Returns false if the target's brokers are reached.
  bool ChangeOneReplica() {
    Replicas leaving = Difference(replicas_, target_);
    Replicas arriving = Difference(target_, replicas_);
    if (leaving.size() < arriving.size()) {
      leaving.push_back(kNoBroker);
    } else if (arriving.empty()) {
      arriving.push_back(kNoBroker);
    }
    std::vector<std::pair<int32_t, int32_t>> choices;
    for (const int32_t from : leaving) {
      for (const int32_t to : arriving) {
        choices.emplace_back(from, to);
      }
    }
    if (choices.empty()) {
      return false;
    }
    const auto [from, to] = std::ranges::min(choices, {}, [this](const auto& choice) {
      const int crowding = AddedCrowding(choice.first, choice.second);
      return std::tuple(crowding > 0, !Has(behind_, choice.first),
                        GoalOf(choice.first, choice.second), crowding);
    });
    const Goal goal = GoalOf(from, to);
    // Dead replicas go in one move, because each would keep the move of another from completing.
    const bool is_dead = goal <= Goal::kFactor && Has(behind_, from);
    if (!std::exchange(was_dead_, is_dead) || !is_dead) {
      moves_.push_back({index_, replicas_, {}, goal});
    }
    if (from == kNoBroker) {
      replicas_.push_back(to);
    } else if (to == kNoBroker) {
      replicas_.erase(std::ranges::find(replicas_, from));
    } else {
      std::ranges::replace(replicas_, from, to);
    }
    moves_.back().target = replicas_;
    return true;
  }

  void ChangeLeader() {
    const int32_t wanted = target_.front();
    const bool has_other_leader = partition_.leader != wanted && Has(replicas_, partition_.leader);
    if (layout_.cluster().leader_work != LeaderWork::kNone && !partition_.is_excluded &&
        layout_.broker(wanted).role <= Role::kAbsent &&
        (replicas_.front() != wanted || has_other_leader)) {
      Replicas reordered = replicas_;
      std::iter_swap(reordered.begin(), std::ranges::find(reordered, wanted));
      moves_.push_back({index_, replicas_, reordered, Goal::kLeaders});
    }
  }

  std::optional<Obstacle> ObstacleOf(const Move& move) const {
    if (partition_.is_held) {
      return Obstacle::kHeld;
    }
    if (move.goal == Goal::kLeaders) {
      const int32_t wanted = move.target.front();
      if (!layout_.IsActive(wanted)) {
        return Obstacle::kNoDestination;
      }
      return Has(behind_, wanted) ? std::optional(Obstacle::kOutOfSync) : std::nullopt;
    }
    for (const int32_t to : Difference(move.target, move.replicas)) {
      // The layout has already reserved the space.
      const std::optional<Obstacle> found = layout_.CheckReceives(partition_, to);
      if (found.has_value() && found != Obstacle::kNoSpace) {
        return found;
      }
    }
    const bool needs_all = move.goal > Goal::kFactor || move.target.size() < move.replicas.size();
    return needs_all && Difference(move.target, behind_) != move.target
               ? std::optional(Obstacle::kOutOfSync)
               : std::nullopt;
  }

  const Layout& layout_;
  const int32_t index_;
  const Partition& partition_;
  const Replicas& target_;
  Replicas replicas_;  // after the moves so far
  const Replicas behind_;
  bool was_dead_ = false;  // the replica that the last move takes away
  std::vector<Move> moves_;
};

}  // namespace

std::vector<Move> StepsToTargets(const Layout& layout) {
  std::vector<std::vector<Move>> routes;
  for (int32_t i = 0; i < layout.partition_count(); ++i) {
    const Partition& partition = layout.partition(i);
    if (layout.target(i) == partition.replicas && partition.leader == partition.replicas.front()) {
      continue;
    }
    if (std::vector<Move> route = Route(layout, i).Moves(); !route.empty()) {
      routes.push_back(std::move(route));
    }
  }
  // Large partitions start early, so that the operation does not end with one long copy.
  std::ranges::sort(routes, {}, [&layout](const std::vector<Move>& route) {
    const Move& first = route.front();
    const Partition& partition = layout.partition(first.partition);
    return std::tuple(first.goal, partition.in_sync.size(), -partition.bytes, first.partition);
  });
  std::vector<Move> moves;
  for (std::vector<Move>& route : routes) {
    std::ranges::move(route, std::back_inserter(moves));
  }
  std::stable_partition(moves.begin(), moves.end(),
                        [](const Move& move) { return move.goal != Goal::kLeaders; });
  return moves;
}

}  // namespace kvorum::balance
