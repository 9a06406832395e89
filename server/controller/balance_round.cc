#include "server/controller/balance_round.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>

#include "server/controller/balance_view.h"
#include "server/metadata/balance/throttles.h"

namespace kvorum::controller {
namespace {

constexpr double kCancelAtDiskUse = 0.9;
constexpr int kMaxPlannedMovesShown = 1'000;
constexpr const char* kWaitsForOthers =
    "Reassignments that balancing did not start must end first; see `kvorumctl partition "
    "reassignments`.";

std::string BrokerIdsText(const BrokerList& ids) { return fmt::format("{}", fmt::join(ids, ",")); }

std::string ReasonOf(balance::Goal goal, const BrokerList& replicas, const BrokerList& target) {
  const std::string removed = BrokerIdsText(Without(replicas, target));
  switch (goal) {
    case balance::Goal::kHeal:
      return "replace lost broker " + removed;
    case balance::Goal::kRemove:
      return "empty broker " + removed;
    case balance::Goal::kFactor:
      return fmt::format("go from {} to {} replicas", replicas.size(), target.size());
    case balance::Goal::kRacks:
      return "spread the partition over racks";
    case balance::Goal::kLoad:
      return "even out bytes and replicas";
    case balance::Goal::kLeaders:
      break;
  }
  return "even out preferred leaders";
}

// Returns an empty string for kHeld, whose reason is in the view.
std::string_view ObstacleText(balance::Obstacle obstacle) {
  switch (obstacle) {
    case balance::Obstacle::kNoBroker:
      return "no other broker in a suitable rack is available; start, undrain or add one";
    case balance::Obstacle::kNoSizes:
      return "its size or the free space of the destination is unknown; wait for the sizes, or "
             "repeat the command with --by-count";
    case balance::Obstacle::kNoSpace:
      return "no suitable broker has space under the disk limit; add a broker, or raise the limit";
    case balance::Obstacle::kWritePause:
      return "it has fewer replicas than min.insync.replicas, so a move would block acks=all; "
             "lower the minimum, or pass --accept-write-pause";
    case balance::Obstacle::kOutOfSync:
      return "a replica that stays is out of sync; wait for it, or remove its broker";
    case balance::Obstacle::kHeld:
      break;
  }
  return "";
}

std::string_view BrokerStateOf(const BrokersImage& brokers, BrokerId id, balance::Role role) {
  const Broker* broker = brokers.Find(id);
  if (role != balance::Role::kResting) {
    constexpr std::array kRoles = {"active", "", "removing", "lost"};
    return kRoles.at(static_cast<size_t>(role));
  }
  if (broker == nullptr || !broker->is_active()) {
    return broker == nullptr || broker->is_fenced ? "fenced" : "stopping";
  }
  if (broker->is_drained) {
    return "drained";
  }
  return broker->IsCordoned() ? "cordoned" : "stalled";
}

void DescribeGoals(const BalanceInput& input, v1::BalanceStatus& status) {
  const TopicsImage& topics = input.image->topics();
  for (const auto& removal : input.state.removals()) {
    const int32_t left = topics.LoadOf(BrokerId(removal.broker_id())).replicas;
    AddStatusLine(*status.mutable_goals(),
                  fmt::format("remove broker {}: {}", removal.broker_id(),
                              left == 0 ? "it is empty, so stop it and unregister it"
                                        : fmt::format("{} replicas remain", left)));
  }
  for (const auto& factor : input.state.factors()) {
    if (const Topic* topic = topics.Find(ToTopicId(factor.topic_id()))) {
      AddStatusLine(*status.mutable_goals(), fmt::format("give topic {} {} replicas", *topic->name,
                                                         factor.replication_factor()));
    }
  }
  if (input.state.has_rebalance()) {
    AddStatusLine(*status.mutable_goals(), "rebalance");
  }
}

void DescribeReports(const BalanceInput& input, v1::BalanceStatus& status) {
  for (const auto& [id, broker] : input.image->brokers().brokers) {
    const BrokerSizes* sizes = input.sizes.FindReport(id);
    if (sizes == nullptr && broker->is_active() && input.image->kafka().is_enabled()) {
      status.set_awaits_sizes(true);
    }
    if (sizes != nullptr && !sizes->problem.empty() && !broker->is_fenced) {
      AddStatusLine(*status.mutable_notes(),
                    fmt::format("The sizes of broker {} are unknown: {}.", id, sizes->problem));
    }
    if (!broker->offline_log_dirs.empty()) {
      AddStatusLine(*status.mutable_notes(),
                    fmt::format("Broker {} has a failed log directory, which is not healed.", id));
    }
  }
}

// Selects the moves of one round and describes the progress.
class MoveSelector {
 public:
  MoveSelector(const BalanceInput& input, const std::set<BrokerId>& lost, BalanceRound& round)
      : input_(input),
        round_(round),
        status_(round.status),
        view_(input, round.memory, lost),
        plan_(balance::PlanMoves(view_.cluster)) {}

  // Returns true if a move can make progress.
  bool Run() {
    for (const auto& [index, moving] : view_.moving) {
      TakeSlots(moving.leader, moving.adding);
    }
    for (const BalanceMove& move : input_.state.moves()) {
      if (FindMovingPartition(*input_.image, move).has_value()) {
        Follow(move, view_.IndexOf(KeyOf(move)));
      }
    }
    DescribeObstacles();
    const bool is_throttle_safe = plan_.moves.empty() || CheckThrottles();
    SelectMoves(!input_.state.paused() && is_throttle_safe);
    FindReachedGoals();
    status_.set_remaining_moves(status_.running_size() + std::ssize(plan_.moves));
    int64_t busiest = 0;
    for (const auto& [direction, bytes] : traffic_) {
      busiest = std::max(busiest, bytes);
    }
    status_.set_estimate_ms(static_cast<int64_t>(
        std::min(1e18, 1000 * static_cast<double>(busiest) /
                           static_cast<double>(status_.settings().rate_bytes_per_second()))));
    if (input_.wants_details) {
      DescribeBrokers();
    }
    return status_.running_size() > leaderless_moves_ || !round_.decisions.new_moves.empty();
  }

 private:
  enum Direction { kSends, kReceives };

  void TakeSlots(BrokerId source, const BrokerList& destinations) {
    slots_[{source, kSends}] += destinations.empty() ? 0 : 1;
    for (const BrokerId id : destinations) {
      ++slots_[{id, kReceives}];
    }
  }

  bool HasSlots(BrokerId source, const BrokerList& destinations) {
    return std::ranges::all_of(destinations, [&](BrokerId id) {
      return slots_[{source, kSends}] < kMaxMovesPerBroker &&
             slots_[{id, kReceives}] < kMaxMovesPerBroker;
    });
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

  // Measures the progress of a stored move, and cancels it if it cannot succeed.
  void Follow(const BalanceMove& move, int32_t index) {
    const BalanceView::Moving& moving = view_.moving.at(index);
    int64_t remaining = 0;
    bool is_measured = view_.cluster.partitions[index].bytes >= 0;
    bool is_hopeless = false;
    for (const BrokerId id : moving.adding) {
      const BrokerSizes* sizes = input_.sizes.Find(id);
      remaining += view_.Remaining(index, id);
      CountTraffic(moving.leader, id, view_.Remaining(index, id));
      is_measured = is_measured && sizes != nullptr;
      is_hopeless = is_hopeless || !input_.image->brokers().IsActive(id) ||
                    input_.image->brokers().removing.contains(id) ||
                    (sizes != nullptr && sizes->highest_use > kCancelAtDiskUse);
    }
    Show(move, index, remaining, *status_.add_running());
    BalanceMemory::Progress& progress = round_.memory.progress[KeyOf(move)];
    progress.bytes = view_.cluster.partitions[index].bytes;
    progress.seen = input_.now;
    if (!is_measured || remaining < progress.least_remaining || input_.state.paused()) {
      progress.least_remaining = is_measured ? remaining : INT64_MAX;
      progress.improved = input_.now;
    }
    if (moving.leader == kNoLeader) {
      ++leaderless_moves_;
      AddStatusLine(*status_.mutable_problems(),
                    fmt::format("The move of {}:{} waits for a leader; start one of its brokers.",
                                view_.TopicNameAt(index), move.partition_index()));
    }
    // After a restore, only a new replica may still have the data, so a pause also stops
    // cancelling.
    if (input_.state.paused() || move.cancelled()) {
      return;
    }
    const bool is_stalled = input_.now - progress.improved >= kMoveStallTimeout;
    if (is_stalled) {
      round_.memory.skipped.Exchange(
          KeyOf(move), BalanceMemory::Skip{input_.now + kStalledMoveBackoff,
                                           "its last move made no progress; raise the rate", true});
    }
    if (is_stalled || is_hopeless) {
      round_.decisions.cancels.insert(KeyOf(move));
    }
  }

  void DescribeObstacles() {
    std::map<std::string_view, std::pair<int32_t, int>> groups;  // by reason: (example, count)
    for (const balance::Blocked& blocked : plan_.blocked) {
      const std::string_view reason = blocked.obstacle == balance::Obstacle::kHeld
                                          ? view_.held.at(blocked.partition)
                                          : ObstacleText(blocked.obstacle);
      ++groups.try_emplace(reason, blocked.partition, 0).first->second.second;
    }
    for (const auto& [reason, group] : groups) {
      AddStatusLine(
          *status_.mutable_problems(),
          fmt::format("{}:{}{} cannot move: {}.", view_.TopicNameAt(group.first),
                      view_.KeyAt(group.first).index,
                      group.second > 1 ? fmt::format(" (and {} more)", group.second - 1) : "",
                      reason));
    }
    if (plan_.lacks_sizes) {
      AddStatusLine(*status_.mutable_problems(),
                    "The rebalance needs the sizes of all active brokers; wait for them, or run "
                    "`kvorumctl balance run --by-count`.");
    }
  }

  // Returns false if setting a rate would activate a throttle of all replicas.
  bool CheckThrottles() {
    bool is_safe = true;
    for (const auto& [key, config] : input_.image->configs().configs) {
      if ((key.name == kLeaderThrottles || key.name == kFollowerThrottles) &&
          ThrottlesEverything(config->value())) {
        is_safe = false;
        AddStatusLine(*status_.mutable_problems(),
                      fmt::format("Topic {0} has {1}=*, so a rate would throttle its ordinary "
                                  "replication; run `kvorumctl config unset --topic {0} {1}`.",
                                  key.resource, key.name));
      }
      const bool is_leader_rate = key.name == kLeaderThrottleRate;
      const int64_t own =
          is_leader_rate ? input_.state.own_leader_rate() : input_.state.own_follower_rate();
      if ((is_leader_rate || key.name == kFollowerThrottleRate) &&
          (own == 0 || !key.resource.empty())) {
        AddStatusLine(
            *status_.mutable_notes(),
            fmt::format("{}={} of {}{} overrides the rate of balancing.", key.name, config->value(),
                        key.resource.empty() ? "all brokers" : "broker ", key.resource));
      }
    }
    return is_safe;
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

  void SelectMoves(bool may_start) {
    std::set<int32_t> seen;
    bool moves_data = std::ranges::any_of(slots_, [](const auto& slot) { return slot.second > 0; });
    for (const balance::Move& planned : plan_.moves) {
      const int32_t index = planned.partition;
      const BrokerId source = view_.leaders[index];
      const BrokerList added = Without(view_.ToIds(planned.target), view_.ToIds(planned.replicas));
      const int64_t bytes = std::max<int64_t>(view_.cluster.partitions[index].bytes, 0);
      for (const BrokerId id : added) {
        CountTraffic(source, id, bytes);
      }
      if (input_.wants_details && status_.planned_size() < kMaxPlannedMovesShown) {
        Show(ToStored(planned), index, bytes * std::ssize(added), *status_.add_planned());
      }
      // Leaders come last, because each move of a replica can change them again.
      const bool is_due = planned.goal != balance::Goal::kLeaders || !moves_data;
      moves_data = moves_data || planned.goal != balance::Goal::kLeaders;
      if (seen.insert(index).second && !view_.moving.contains(index) && may_start && is_due &&
          status_.running_size() + std::ssize(round_.decisions.new_moves) < kMaxBalanceMoves &&
          HasSlots(source, added)) {
        TakeSlots(source, added);
        Start(planned, added, view_.cluster.partitions[index].bytes);
      }
    }
    if (may_start && !plan_.moves.empty() && status_.running().empty() &&
        round_.decisions.new_moves.empty()) {
      AddStatusLine(*status_.mutable_problems(), kWaitsForOthers);
    }
  }

  void Start(const balance::Move& planned, BrokerList added, int64_t bytes) {
    const PartitionKey key = view_.KeyAt(planned.partition);
    round_.decisions.new_moves.push_back(ToStored(planned));
    round_.memory.progress[key] = {.bytes = bytes, .improved = input_.now, .seen = input_.now};
    if (input_.state.has_rebalance() && !added.empty()) {
      if (round_.memory.arrived.empty()) {
        round_.memory.bytes_at_first_move = TotalBytes();
      }
      if (const BrokerList* earlier = round_.memory.arrived.Find(key)) {
        const BrokerList others = Without(*earlier, added);
        added.insert(added.end(), others.begin(), others.end());
      }
      round_.memory.arrived.Exchange(key, std::move(added));
    }
  }

  int64_t TotalBytes() const {
    int64_t bytes = 0;
    for (const balance::Partition& partition : view_.cluster.partitions) {
      bytes += partition.bytes;
    }
    return bytes;
  }

  void FindReachedGoals() {
    for (const auto& factor : input_.state.factors()) {
      round_.decisions.reached_factors.insert(ToTopicId(factor.topic_id()));
    }
    int unfinished = 0;
    for (const balance::Partition& partition : view_.cluster.partitions) {
      if (partition.factor > 0 &&
          (partition.is_busy || std::ssize(partition.replicas) != partition.factor)) {
        round_.decisions.reached_factors.erase(view_.topics[partition.topic]->id);
        unfinished += partition.is_busy ? 1 : 0;
      }
    }
    for (const auto& removal : input_.state.removals()) {
      unfinished += input_.image->topics().LoadOf(BrokerId(removal.broker_id())).replicas;
    }
    const bool is_quiet = plan_.moves.empty() && status_.running().empty();
    if (is_quiet && plan_.blocked.empty() && unfinished > 0) {
      AddStatusLine(*status_.mutable_problems(), kWaitsForOthers);
    }
    round_.decisions.ends_rebalance = is_quiet && !plan_.lacks_sizes && !input_.state.paused();
    // Replicas are pinned so that changing sizes cause no oscillation. While the sizes are
    // constant, every move is an improvement, so the rebalance continues until none is left.
    if (round_.decisions.ends_rebalance && !round_.memory.arrived.empty() &&
        round_.memory.bytes_at_first_move == TotalBytes()) {
      round_.memory.arrived = {};
      round_.decisions.ends_rebalance = false;
    }
  }

  void DescribeBrokers() {
    const auto show = [](const balance::Load& load, v1::BalanceStatus::Load& out) {
      out.set_replicas(load.replicas);
      out.set_preferred_leaders(load.leaders);
      out.set_log_bytes(load.bytes);
    };
    for (size_t i = 0; i < view_.brokers.size(); ++i) {
      const BrokerId id = view_.brokers[i];
      v1::BalanceStatus::Broker& broker = *status_.add_brokers();
      broker.set_broker_id(id.value());
      broker.set_state(
          std::string(BrokerStateOf(input_.image->brokers(), id, view_.cluster.brokers[i].role)));
      show(view_.loads[i], *broker.mutable_current());
      show(plan_.loads[i], *broker.mutable_planned());
      if (const BrokerSizes* sizes = input_.sizes.Find(id)) {
        broker.set_disk_size_bytes(sizes->size_bytes);
        broker.set_disk_used_bytes(sizes->used_bytes);
      }
    }
  }

  const BalanceInput& input_;
  BalanceRound& round_;
  v1::BalanceStatus& status_;
  const BalanceView view_;
  const balance::MovePlan plan_;
  std::map<std::pair<BrokerId, Direction>, int> slots_;
  std::map<std::pair<BrokerId, Direction>, int64_t> traffic_;
  int leaderless_moves_ = 0;
};

// Returns true if a stored goal is not reached yet.
bool NeedsMoves(const BalanceInput& input) {
  const v1::BalanceRecord& state = input.state;
  return !state.factors().empty() || state.has_rebalance() || !state.moves().empty() ||
         std::any_of(state.removals().begin(), state.removals().end(), [&](const auto& removal) {
           return input.image->topics().LoadOf(BrokerId(removal.broker_id())).replicas > 0;
         });
}

void ExpireMemory(const BalanceInput& input, BalanceRound& round) {
  std::erase_if(round.memory.progress,
                [&](const auto& entry) { return input.now - entry.second.seen > kSizesLifetime; });
  for (const auto& [key, skip] : input.memory.skipped) {
    if (skip.until <= input.now) {
      round.memory.skipped.Erase(key);
    } else if (skip.is_stall) {
      round.status.set_stalled_moves(round.status.stalled_moves() + 1);
    }
  }
  if (!input.state.has_rebalance()) {
    round.memory.arrived = {};
  }
}

}  // namespace

BalanceRound PlanBalanceRound(const BalanceInput& input) {
  BalanceRound round{.decisions = {}, .status = {}, .memory = input.memory};
  v1::BalanceStatus& status = round.status;
  *status.mutable_settings() = SettingsOf(input.state);
  ExpireMemory(input, round);
  DescribeGoals(input, status);
  DescribeReports(input, status);
  const std::set<BrokerId> lost = FindLostBrokers(input, round);
  for (const BrokerId id : lost) {
    AddStatusLine(*status.mutable_goals(), fmt::format("replace lost broker {}", id));
  }
  bool is_moving = false;
  if (input.wants_details || NeedsMoves(input) || !lost.empty()) {
    is_moving = MoveSelector(input, lost, round).Run();
  }
  if (input.state.paused()) {
    status.set_state(v1::BalanceStatus::STATE_PAUSED);
  } else if (!is_moving && !status.problems().empty()) {
    status.set_state(v1::BalanceStatus::STATE_BLOCKED);
  } else if (is_moving || NeedsMoves(input) || input.image->balance().HasThrottles()) {
    status.set_state(v1::BalanceStatus::STATE_RUNNING);
  } else {
    status.set_state(v1::BalanceStatus::STATE_IDLE);
  }
  return round;
}

}  // namespace kvorum::controller
