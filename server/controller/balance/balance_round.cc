#include "server/controller/balance/balance_round.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "server/base/errors.h"
#include "server/commands/balance/throttles.h"
#include "server/controller/balance/balance_status.h"
#include "server/controller/balance/balance_view.h"
#include "server/controller/balance/copy_budget.h"
#include "server/controller/balance/lost_brokers.h"
#include "server/controller/balance/move_progress.h"

namespace kvorum::controller {
namespace {

constexpr int kMaxBalanceMoves = 200;
constexpr size_t kMaxLeaderChangesPerRound = 1'000;
constexpr int kMaxPlannedMovesShown = 1'000;
// Kafka deletes the files of a replica a minute after it has left (file.delete.delay.ms).
constexpr Duration kDeletionDelay = std::chrono::seconds(90);

bool HasUnfinishedRemoval(const BalanceInput& input) {
  return std::any_of(
      input.state.removals().begin(), input.state.removals().end(), [&](const auto& removal) {
        return input.image->topics().LoadOf(BrokerId(removal.broker_id())).replicas > 0;
      });
}

// Returns true if the stored state shows an operation that has not ended.
bool HasOperation(const BalanceInput& input) {
  const v1::BalanceRecord& state = input.state;
  return IsPending(state.outcome()) || !state.factors().empty() || state.has_rebalance() ||
         HasUnfinishedRemoval(input) ||
         std::any_of(state.moves().begin(), state.moves().end(),
                     [](const BalanceMove& move) { return !IsManual(move) && !move.cancelled(); });
}

// Follows the running moves and advances the operation, which first copies replicas, then changes
// leaders, and then ends with an outcome. It lives for one round.
class RoundPlanner {
 public:
  RoundPlanner(const BalanceInput& input, const BalanceView& view, BalanceRound& round)
      : input_(input),
        view_(view),
        plan_(balance::PlanMoves(view.cluster)),
        round_(round),
        status_(round.status),
        operation_(round.memory.operation) {}

  // Returns true if balancing makes progress without the help of an operator.
  bool Run() {
    FollowRunningMoves();
    DescribeObstacles(input_, view_, plan_, status_);
    if (IsPending(status_.outcome())) {
      Advance();
    }
    DescribePlan();
    return is_advancing_;
  }

 private:
  enum Direction { kSends, kReceives };

  void FollowRunningMoves() {
    for (const auto& [index, moving] : view_.moving) {
      NoteDepartures(moving.removing);
    }
    for (const BalanceMove& move : input_.state.moves()) {
      const int32_t index = view_.IndexOf(KeyOf(move));
      if (index < 0 || !FindMovingPartition(*input_.image, move).has_value()) {
        continue;
      }
      const BalanceView::Moving& moving = view_.moving.at(index);
      int64_t remaining = 0;
      for (const BrokerId id : moving.adding) {
        remaining += view_.Remaining(index, id);
        CountTraffic(moving.leader, id, view_.Remaining(index, id));
      }
      Show(move, index, remaining, *status_.add_running());
      AllowForFollowers(index, moving.followers);
      own_moves_ += IsManual(move) ? 0 : 1;
      is_advancing_ = FollowMove(input_, view_, move, round_) || is_advancing_;
    }
  }

  void Advance() {
    const bool are_repairs_complete = FindReachedFactors() && !HasUnfinishedRemoval(input_);
    const bool resumes = operation_.plan != nullptr;
    if (own_moves_ > 0 ||
        (!plan_.moves.empty() && plan_.moves[0].goal != balance::Goal::kLeaders)) {
      if (resumes || plan_.awaited.empty()) {
        Remember(/*copies=*/true);
      }
      StartCopies();
    } else if (resumes && (operation_.plan->copies || plan_.moves.empty())) {
      operation_.plan = nullptr;  // the next round checks the result against the latest sizes
      is_advancing_ = true;
    } else if (input_.state.paused() || !plan_.blocked.empty() || !plan_.awaited.empty() ||
               AwaitsReports()) {
      return;
    } else if (!plan_.moves.empty()) {
      Remember(/*copies=*/false);
      operation_.leader_work = balance::LeaderWork::kElect;
      StartLeaderChanges();
    } else if (are_repairs_complete) {
      round_.decisions.outcome = OutcomeOf(view_, plan_, round_.memory);
      operation_ = {};
      is_advancing_ = true;
    }
    if (!is_advancing_ && !input_.state.paused() && status_.problems().empty()) {
      AddStatusLine(*status_.mutable_problems(),
                    view_.moving.empty()
                        ? "The next moves wait for their destinations to report enough space."
                        : "Reassignments that balancing did not start must end first; see "
                          "`kvorumctl partition reassignments`.");
    }
  }

  // Returns true if all requested replication factors are reached.
  bool FindReachedFactors() {
    std::set<Uuid>& reached = round_.decisions.reached_factors;
    for (const auto& factor : input_.state.factors()) {
      reached.insert(ToTopicId(factor.topic_id()));
    }
    for (int32_t i = 0; i < std::ssize(view_.cluster.partitions); ++i) {
      const balance::Partition& partition = view_.cluster.partitions[i];
      if (partition.factor > 0 &&
          (view_.moving.contains(i) || std::ssize(partition.replicas) != partition.factor)) {
        reached.erase(view_.topics[partition.topic]->id);
      }
    }
    return std::ssize(reached) == input_.state.factors_size();
  }

  // Returns true if the result cannot be checked yet. These waits end within about a minute.
  bool AwaitsReports() {
    for (const BrokerId id : view_.deleting) {
      AddStatusLine(
          *status_.mutable_notes(),
          fmt::format("Waiting for broker {} to delete the replicas that have left it.", id));
    }
    const bool waits = view_.awaits_rates || !view_.deleting.empty();
    is_advancing_ = is_advancing_ || waits;
    return waits;
  }

  void Remember(bool copies) {
    auto kept = std::make_shared<BalanceMemory::Plan>();
    kept->copies = copies;
    for (const balance::Move& move : plan_.moves) {
      BalanceMemory::Route& route = kept->routes[view_.KeyAt(move.partition)];
      route.last = view_.ToIds(move.target);
      if (route.current.empty()) {
        route.current = view_.ToIds(move.replicas);
        route.next = route.last;
      }
    }
    // A stored move is dropped if its destination is fenced before it starts. It then stays
    // planned.
    for (const BalanceMove& move : input_.state.moves()) {
      if (!IsManual(move) && !move.cancelled() &&
          FindMovingPartition(*input_.image, move).has_value()) {
        BalanceMemory::Route& route = kept->routes[KeyOf(move)];
        route.current = ToBrokers(move.replicas());
        route.next = ToBrokers(move.target());
        route.last = route.last.empty() ? route.next : route.last;
      }
    }
    operation_.plan = std::move(kept);
  }

  bool IsReady(const balance::Move& move) const {
    return !move.waits_for.has_value() && !view_.moving.contains(move.partition) &&
           move.replicas == view_.cluster.partitions[move.partition].replicas;
  }

  void StartCopies() {
    if (const absl::Status safe = CheckNoWildcardThrottle(*input_.image); !safe.ok()) {
      AddStatusLine(*status_.mutable_problems(),
                    fmt::format("No move can start: {}.", MessageOf(safe)));
      return;
    }
    CopyBudget budget(input_, view_);
    for (const balance::Move& move : plan_.moves) {
      if (input_.state.paused() || own_moves_ >= kMaxBalanceMoves ||
          move.goal == balance::Goal::kLeaders) {
        break;
      }
      const BrokerList added = Without(view_.ToIds(move.target), view_.ToIds(move.replicas));
      const BrokerList removed = Without(view_.ToIds(move.replicas), view_.ToIds(move.target));
      if (IsReady(move) && budget.TryStart(move.partition, added, removed)) {
        StartCopy(move, added);
        NoteDepartures(removed);
      }
    }
  }

  void StartCopy(const balance::Move& move, BrokerList added) {
    const PartitionKey key = view_.KeyAt(move.partition);
    const balance::Partition& partition = view_.cluster.partitions[move.partition];
    round_.decisions.new_moves.push_back(ToStored(move));
    round_.memory.progress.Exchange(
        key, BalanceMemory::Progress::StartedAt(input_.now, partition.bytes));
    AllowForFollowers(move.partition, static_cast<int>(partition.in_sync.size()) - 1);
    const BrokerList earlier = Without(view_.ToIds(partition.pinned), added);
    added.insert(added.end(), earlier.begin(), earlier.end());
    operation_.arrived.Exchange(key, std::move(added));
    operation_.leader_work = balance::LeaderWork::kSpread;
    ++own_moves_;
    is_advancing_ = true;
  }

  void StartLeaderChanges() {
    std::vector<BalanceMove>& changes = round_.decisions.leader_changes;
    for (const balance::Move& move : plan_.moves) {
      if (changes.size() < kMaxLeaderChangesPerRound && IsReady(move)) {
        changes.push_back(ToStored(move));
        is_advancing_ = true;
      }
    }
  }

  void NoteDepartures(const BrokerList& brokers) {
    for (const BrokerId id : brokers) {
      round_.memory.last_departure[id] = input_.now;
    }
  }

  // The throttle rate is cluster-wide, so it must suffice for the leader with the most traffic.
  void AllowForFollowers(int32_t index, int followers) {
    double& traffic = follower_traffic_[view_.leaders[index]];
    traffic += followers * view_.cluster.partitions[index].write_rate;
    int64_t& highest = round_.decisions.follower_traffic;
    highest = std::max(highest, static_cast<int64_t>(std::min(traffic, 1e15)));
  }

  BalanceMove ToStored(const balance::Move& planned) const {
    const PartitionKey key = view_.KeyAt(planned.partition);
    const BrokerList replicas = view_.ToIds(planned.replicas);
    const BrokerList target = view_.ToIds(planned.target);
    BalanceMove move;
    move.set_topic_id(key.topic_id.ToBytes());
    move.set_partition_index(key.index);
    SetBrokers(replicas, *move.mutable_replicas());
    SetBrokers(target, *move.mutable_target());
    move.set_reason(ReasonOf(planned.goal, replicas, target));
    move.set_heals(planned.goal == balance::Goal::kHeal);
    return move;
  }

  void CountTraffic(BrokerId source, BrokerId destination, int64_t bytes) {
    traffic_[{source, kSends}] += bytes;
    traffic_[{destination, kReceives}] += bytes;
    status_.set_remaining_bytes(status_.remaining_bytes() + bytes);
  }

  void Show(const BalanceMove& move, int32_t index, int64_t bytes, v1::BalanceStatus::Move& out) {
    out.set_topic(view_.TopicNameAt(index));
    out.set_partition_index(move.partition_index());
    *out.mutable_replicas() = move.replicas();
    *out.mutable_target() = move.target();
    out.set_bytes(bytes);
    out.set_reason(move.cancelled() ? "being cancelled" : move.reason());
  }

  void DescribePlan() {
    for (const balance::Move& move : plan_.moves) {
      const BrokerList added = Without(view_.ToIds(move.target), view_.ToIds(move.replicas));
      const int64_t bytes = std::max<int64_t>(view_.cluster.partitions[move.partition].bytes, 0);
      for (const BrokerId id : added) {
        CountTraffic(view_.leaders[move.partition], id, bytes);
      }
      if (input_.wants_details && status_.planned_size() < kMaxPlannedMovesShown) {
        Show(ToStored(move), move.partition, bytes * std::ssize(added), *status_.add_planned());
      }
    }
    status_.set_remaining_moves(status_.running_size() + std::ssize(plan_.moves));
    int64_t busiest = 0;
    for (const auto& [direction, bytes] : traffic_) {
      busiest = std::max(busiest, bytes);
    }
    status_.set_estimate_ms(
        static_cast<int64_t>(std::min(1e18, 1000 * static_cast<double>(busiest) /
                                                static_cast<double>(CopyRateOf(input_.state)))));
    if (!traffic_.empty()) {
      DescribeForeignRates(input_, status_);
    }
    if (view_.awaits_rates && IsPending(status_.outcome())) {
      AddStatusLine(
          *status_.mutable_notes(),
          "The planned leaders can change, because the write rates have not been measured yet.");
    }
    if (!plan_.shortfalls.empty()) {
      const v1::BalanceOutcome expected = OutcomeOf(view_, plan_, round_.memory);
      for (const std::string& reason : expected.reasons()) {
        AddStatusLine(*status_.mutable_notes(), "After this plan: " + reason);
      }
    }
    if (input_.wants_details) {
      DescribeBrokers(input_, view_, plan_, status_);
    }
  }

  const BalanceInput& input_;
  const BalanceView& view_;
  const balance::MovePlan plan_;
  BalanceRound& round_;
  v1::BalanceStatus& status_;
  BalanceMemory::Operation& operation_;
  std::map<std::pair<BrokerId, Direction>, int64_t> traffic_;  // the bytes that remain
  std::map<BrokerId, double> follower_traffic_;                // by leader, in bytes per second
  int own_moves_ = 0;                                          // running, and not manual
  bool is_advancing_ = false;
};

void RefreshMemory(const BalanceInput& input, BalanceRound& round) {
  std::map<BrokerId, TimePoint> earlier = std::exchange(round.memory.fenced_since, {});
  for (const auto& [id, broker] : input.image->brokers().brokers) {
    if (broker->is_fenced) {
      round.memory.fenced_since[id] = earlier.try_emplace(id, input.now).first->second;
    }
  }
  std::erase_if(round.memory.last_departure,
                [&](const auto& entry) { return input.now - entry.second > kDeletionDelay; });
  for (const auto& [key, progress] : input.memory.progress) {
    if (input.now - progress.seen > kSizesLifetime) {
      round.memory.progress.Erase(key);
    }
  }
  for (const auto& [key, skip] : input.memory.skipped) {
    if (skip.until <= input.now) {
      round.memory.skipped.Erase(key);
    } else if (skip.is_stall) {
      round.status.set_stalled_moves(round.status.stalled_moves() + 1);
    }
  }
}

}  // namespace

BalanceRound PlanBalanceRound(const BalanceInput& input) {
  BalanceRound round{.decisions = {}, .status = {}, .memory = input.memory};
  v1::BalanceStatus& status = round.status;
  *status.mutable_settings() = SettingsOf(input.state);
  RefreshMemory(input, round);
  DescribeGoals(input, status);
  const std::set<BrokerId> lost = FindLostBrokers(input, round);
  for (const BrokerId id : lost) {
    AddStatusLine(*status.mutable_goals(), fmt::format("replace lost broker {}", id));
  }
  const bool is_operating = HasOperation(input) || !lost.empty();
  if (is_operating) {
    status.mutable_outcome()->set_result(v1::BalanceOutcome::RESULT_PENDING);
    round.decisions.outcome = status.outcome();
  } else if (input.state.outcome().ByteSizeLong() > 0) {
    *status.mutable_outcome() = input.state.outcome();
  }
  bool is_advancing = false;
  if (input.wants_details || is_operating || !input.state.moves().empty()) {
    BalanceView view(input, lost, round.memory);
    if (!is_operating) {
      view.cluster.leader_work = balance::LeaderWork::kNone;
    }
    is_advancing = RoundPlanner(input, view, round).Run();
  }
  if (input.state.paused()) {
    status.set_state(v1::BalanceStatus::STATE_PAUSED);
  } else if (!is_advancing && !status.problems().empty()) {
    status.set_state(v1::BalanceStatus::STATE_BLOCKED);
  } else if (is_advancing || is_operating || input.image->balance().HasThrottles()) {
    status.set_state(v1::BalanceStatus::STATE_RUNNING);
  } else {
    status.set_state(v1::BalanceStatus::STATE_IDLE);
  }
  DescribeReports(input, status);  // its problem blocks nothing while no broker is lost
  return round;
}

}  // namespace kvorum::controller
