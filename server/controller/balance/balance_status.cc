#include "server/controller/balance/balance_status.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <map>
#include <set>
#include <utility>

#include "server/commands/balance/balance_commands.h"
#include "server/commands/balance/throttles.h"
#include "server/commands/placement/served_topics.h"
#include "server/metadata/policies/topic_patterns.h"

namespace kvorum::controller {
namespace {

// Returns an empty string for kHeld, whose reason is in the view.
std::string_view ObstacleText(balance::Obstacle obstacle) {
  switch (obstacle) {
    case balance::Obstacle::kNoDestination:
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
      return "a replica is out of sync; wait for it, or remove its broker";
    case balance::Obstacle::kHeld:
      break;
  }
  return "";
}

std::string_view BrokerStateOf(const BrokersImage& brokers, BrokerId id, balance::Role role) {
  if (role >= balance::Role::kRemoving) {
    return role == balance::Role::kLost ? "lost" : "removing";
  }
  const Broker* broker = brokers.Find(id);
  if (broker == nullptr || !broker->is_active()) {
    return broker == nullptr || broker->is_fenced ? "fenced" : "stopping";
  }
  if (role == balance::Role::kAbsent) {
    return broker->is_drained ? "drained" : "stalled";
  }
  return role == balance::Role::kResting ? "cordoned" : "active";
}

std::string ShortfallText(const BalanceView& view, const balance::Shortfall& missed) {
  using Kind = balance::Shortfall::Kind;
  const BrokerId id = view.brokers[missed.broker];
  const std::string of_topic =
      missed.topic.has_value() ? " of topic " + *view.topics[*missed.topic]->name : "";
  const double percent = 100 * missed.amount / std::max(missed.share, 1.0);
  switch (missed.kind) {
    case Kind::kDiskLimit:
      return fmt::format(
          "A disk of broker {} stays over the limit of {:.0f}%, because too few of its replicas "
          "can move to a suitable broker with space; add a broker to its rack, or delete data.",
          id, 100 * view.disk_limit);
    case Kind::kRacks:
      return fmt::format(
          "A partition{} keeps several replicas in the rack of broker {}, because none of them can "
          "move to another rack.",
          of_topic, id);
    case Kind::kReplicas:
      return fmt::format(
          "Broker {} has {} replicas{} instead of about {:.1f}, because the replicas that would "
          "help cannot move or do not fit.",
          id, missed.amount, of_topic, missed.share);
    case Kind::kBytes:
      return fmt::format(
          "Broker {} holds {:.0f}% of its share of the bytes, because the replicas that can move "
          "are too large or would make their topics uneven.",
          id, percent);
    case Kind::kLeaders:
      return fmt::format(
          "Broker {} leads {} partitions{} instead of about {:.1f}, because it shares too few "
          "partitions with the brokers that could even that out.",
          id, missed.amount, of_topic, missed.share);
    case Kind::kWrites:
      break;
  }
  return fmt::format(
      "Broker {} leads {:.0f}% of the mean writes, because a few partitions take most writes or "
      "the rates have changed.",
      id, percent);
}

}  // namespace

void AddStatusLine(google::protobuf::RepeatedPtrField<std::string>& lines, std::string line) {
  if (lines.size() < kMaxStatusLines) {
    lines.Add(std::move(line));
  }
}

std::string ReasonOf(balance::Goal goal, const BrokerList& replicas, const BrokerList& target) {
  const std::string removed = fmt::format("{}", fmt::join(Without(replicas, target), ","));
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
  for (const std::string& pattern : input.state.settings().excluded_topics().patterns()) {
    TopicPolicy selection;
    selection.add_topics(pattern);
    selection.set_protect(true);  // so that Kafka's internal topics count
    if (input.wants_details && CountSelected(selection, topics) == 0) {
      AddStatusLine(*status.mutable_notes(),
                    fmt::format("The excluded pattern {} matches no topic.", pattern));
    }
  }
}

void DescribeReports(const BalanceInput& input, v1::BalanceStatus& status) {
  for (const auto& [id, broker] : input.image->brokers().brokers) {
    if (ServesOnlyExclusiveTopics(*input.image, id)) {
      continue;
    }
    const BrokerSizes* sizes = input.sizes.FindReport(id);
    if (sizes == nullptr && broker->is_active() && input.image->kafka().is_enabled()) {
      status.set_awaits_sizes(true);
    } else if (input.state.settings().heal_after_ms() > 0 && broker->is_active() &&
               input.sizes.Find(id) == nullptr) {
      status.add_healing_lacks_sizes_of(id.value());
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
  if (!status.healing_lacks_sizes_of().empty()) {
    AddStatusLine(
        *status.mutable_problems(),
        fmt::format("Healing is on, but cannot copy to a broker whose sizes are unknown: {}. Check "
                    "kafka-client-config for Kafka brokers, and ReportSizes for gRPC brokers.",
                    fmt::join(status.healing_lacks_sizes_of(), ", ")));
  }
}

void DescribeForeignRates(const BalanceInput& input, v1::BalanceStatus& status) {
  for (const auto& [key, config] : input.image->configs().configs) {
    const bool is_leader_rate = key.name == kLeaderThrottleRate;
    const int64_t own =
        is_leader_rate ? input.state.own_leader_rate() : input.state.own_follower_rate();
    if ((is_leader_rate || key.name == kFollowerThrottleRate) &&
        (own == 0 || !key.resource.empty())) {
      AddStatusLine(
          *status.mutable_notes(),
          fmt::format("{}={} of {}{} overrides the rate of balancing.", key.name, config->value(),
                      key.resource.empty() ? "all brokers" : "broker ", key.resource));
    }
  }
}

void DescribeObstacles(const BalanceInput& input, const BalanceView& view,
                       const balance::MovePlan& plan, v1::BalanceStatus& status) {
  const balance::Replicas without_rack(plan.without_rack.begin(), plan.without_rack.end());
  if (view.cluster.rebalance.has_value() && !without_rack.empty()) {
    AddStatusLine(
        *status.mutable_problems(),
        fmt::format("The rebalance waits because {}.", MissingRacksText(view.ToIds(without_rack))));
  }
  for (const int32_t broker : plan.awaited) {
    if (balance::Has(without_rack, broker)) {
      continue;
    }
    const BrokerId id = view.brokers[broker];
    const balance::Role role = view.cluster.brokers[broker].role;
    AddStatusLine(*status.mutable_problems(),
                  role == balance::Role::kActive
                      ? fmt::format("The rebalance needs the sizes of broker {}; wait for them, or "
                                    "run `kvorumctl balance run --by-count`.",
                                    id)
                      : fmt::format("The rebalance waits for broker {0}, which is {1}; bring it "
                                    "back, or run `kvorumctl broker remove {0}`.",
                                    id, BrokerStateOf(input.image->brokers(), id, role)));
  }
  std::map<std::string_view, std::set<int32_t>> groups;  // the partitions, by reason
  const auto add = [&](int32_t index, balance::Obstacle obstacle) {
    groups[obstacle == balance::Obstacle::kHeld ? view.held.at(index) : ObstacleText(obstacle)]
        .insert(index);
  };
  for (const balance::Blocked& blocked : plan.blocked) {
    add(blocked.partition, blocked.obstacle);
  }
  for (const balance::Move& move : plan.moves) {
    if (move.waits_for.has_value() && plan.awaited.empty()) {  // otherwise the cause is named above
      add(move.partition, *move.waits_for);
    }
  }
  for (const auto& [reason, group] : groups) {
    AddStatusLine(
        *status.mutable_problems(),
        fmt::format("{}:{}{} cannot move: {}.", view.TopicNameAt(*group.begin()),
                    view.KeyAt(*group.begin()).index,
                    group.size() > 1 ? fmt::format(" (and {} more)", group.size() - 1) : "",
                    reason));
  }
}

void DescribeBrokers(const BalanceInput& input, const BalanceView& view,
                     const balance::MovePlan& plan, v1::BalanceStatus& status) {
  const auto show = [](const balance::Load& load, v1::BalanceStatus::Load& out) {
    out.set_replicas(load.replicas);
    out.set_preferred_leaders(load.leaders);
    out.set_log_bytes(load.bytes);
    out.set_write_bytes_per_second(std::llround(load.write_rate));
  };
  for (size_t i = 0; i < view.brokers.size(); ++i) {
    const BrokerId id = view.brokers[i];
    v1::BalanceStatus::Broker& broker = *status.add_brokers();
    broker.set_broker_id(id.value());
    broker.set_state(
        std::string(BrokerStateOf(input.image->brokers(), id, view.cluster.brokers[i].role)));
    show(view.loads[i], *broker.mutable_current());
    show(plan.loads[i], *broker.mutable_planned());
    if (const BrokerSizes* sizes = input.sizes.Find(id)) {
      broker.set_disk_size_bytes(sizes->size_bytes);
      broker.set_disk_used_bytes(sizes->used_bytes);
    }
  }
}

v1::BalanceOutcome OutcomeOf(const BalanceView& view, const balance::MovePlan& plan,
                             const BalanceMemory& memory) {
  v1::BalanceOutcome outcome;
  for (const balance::Shortfall& missed : plan.shortfalls) {
    AddStatusLine(*outcome.mutable_reasons(), ShortfallText(view, missed));
    outcome.set_exceeds_disk_limit(outcome.exceeds_disk_limit() ||
                                   missed.kind == balance::Shortfall::Kind::kDiskLimit);
  }
  for (size_t i = 0; i < view.brokers.size(); ++i) {
    const BrokerId id = view.brokers[i];
    if (memory.last_alive.contains(id) && plan.loads[i].replicas > 0) {
      AddStatusLine(
          *outcome.mutable_reasons(),
          fmt::format("Broker {} is down and keeps {} replicas, because healing has to wait.", id,
                      plan.loads[i].replicas));
    } else if (view.cluster.rebalance.has_value() && memory.fenced_since.contains(id) &&
               view.cluster.brokers[i].role == balance::Role::kResting) {
      AddStatusLine(*outcome.mutable_reasons(),
                    fmt::format("Broker {} stays empty, because it is down; start it and rebalance "
                                "again, or unregister it.",
                                id));
    }
  }
  outcome.set_result(outcome.reasons().empty() ? v1::BalanceOutcome::RESULT_REACHED
                                               : v1::BalanceOutcome::RESULT_BEST_POSSIBLE);
  return outcome;
}

}  // namespace kvorum::controller
