#include "server/commands/balance/balance_commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/commands/balance/balance_state.h"
#include "server/commands/balance/manual_moves.h"
#include "server/commands/balance/size_reports.h"
#include "server/commands/balance/throttles.h"
#include "server/commands/brokers/stop_check.h"
#include "server/commands/placement/replica_placement.h"
#include "server/commands/placement/served_topics.h"
#include "server/commands/policies/policy_check.h"
#include "server/commands/policies/policy_validation.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

constexpr int kMaxBalanceGoals = 1'000;  // removals, and separately replication factors
constexpr int64_t kMinHealAfterMs = 1'000;
constexpr int64_t kMaxHealAfterMs = int64_t{30} * 24 * 3'600'000;

absl::Status Unsafe(const std::string& message) {
  return MakeError(ErrorReason::UNSAFE_OPERATION, message);
}

absl::Status TooManyGoals(std::string_view what) {
  return MakeError(ErrorReason::LIMIT_EXCEEDED,
                   fmt::format("at most {} {} can be pending; wait for some, or cancel them",
                               kMaxBalanceGoals, what));
}

// Checks the goals of one request against the state that they would lead to.
class GoalCheck {
 public:
  GoalCheck(const CommandContext& context, const v1::BalanceRecord& state,
            const v1::BalanceConsent& consent)
      : context_(context), state_(state), consent_(consent), minimums_(context.image) {
    for (const auto& [id, broker] : context.image.brokers().brokers) {
      staying_.insert(id);
    }
    for (const auto& removal : state.removals()) {
      staying_.erase(BrokerId(removal.broker_id()));
    }
  }

  absl::Status CheckRemoval(BrokerId broker) const {
    absl::Status status;
    std::pair<Uuid, size_t> checked;  // the result depends only on these
    context_.image.topics().VisitHostedBy(
        broker, {}, [&](const Topic& topic, int32_t /*index*/, const Partition& partition) {
          const size_t count = partition.replicas.size() - partition.removing.size();
          if (checked != std::pair(topic.id, count)) {
            checked = {topic.id, count};
            status = CheckCopy(topic, count, count);
          }
          return status.ok();
        });
    return status;
  }

  absl::Status CheckFactors() const {
    for (const auto& factor : state_.factors()) {
      if (const Topic* topic = context_.image.topics().Find(ToTopicId(factor.topic_id()))) {
        KVORUM_RETURN_IF_ERROR(CheckBrokerCount(*topic, factor.replication_factor()));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CheckFactor(const Topic& topic, size_t factor) const {
    if (topic.is_exclusive) {
      return InvalidRequest(
          fmt::format("topic {} is exclusive, so it has one replica", *topic.name));
    }
    KVORUM_RETURN_IF_ERROR(minimums_.CheckKnown(topic));
    std::set<size_t> checked;
    for (const auto& [index, partition] : topic.partitions) {
      const size_t count = partition.replicas.size() - partition.removing.size();
      if (!checked.insert(count).second) {
        continue;
      }
      if (count < factor) {
        KVORUM_RETURN_IF_ERROR(CheckCopy(topic, count, factor));
      } else if (count > factor && std::cmp_less(factor, minimums_.Of(topic))) {
        return Unsafe(fmt::format(
            "topic {} has min.insync.replicas={}, which is more than {} replicas; lower it first",
            *topic.name, minimums_.Of(topic), factor));
      }
      KVORUM_RETURN_IF_ERROR(PolicyCheck(context_).Reassign(topic, partition, factor));
    }
    return absl::OkStatus();
  }

  absl::Status CheckRebalance() const {
    for (const auto& [id, topic] : context_.image.topics().by_id) {
      if (absl::Status known = minimums_.CheckKnown(topic);
          !known.ok() && !MatchesAny(state_.settings().excluded_topics().patterns(), *topic.name)) {
        return known;
      }
    }
    return CheckRacks();
  }

  // Refuses if the staying brokers cannot hold the logs of the removed ones and `more` bytes. It
  // accepts while sizes are unknown, because each move checks its destination again.
  absl::Status CheckSpace(int64_t more) const {
    const int32_t percent = SettingsOf(state_).disk_limit_percent();
    auto needed = static_cast<double>(more);
    double room = 0;
    for (const auto& [id, broker] : context_.image.brokers().brokers) {
      if (ServesOnlyExclusiveTopics(context_.image, id)) {
        continue;
      }
      const BrokerSizes* sizes = SizesOf(id);
      if (!staying_.contains(id)) {
        needed += sizes == nullptr ? 0 : static_cast<double>(sizes->log_bytes);
      } else if (sizes == nullptr) {
        return absl::OkStatus();
      } else {
        for (const auto& volume : sizes->report.volumes()) {
          room += volume.cordoned()
                      ? 0
                      : std::max(0.0, static_cast<double>(RoomOn(volume, percent / 100.0)));
        }
      }
    }
    return needed <= room ? absl::OkStatus()
                          : Unsafe(fmt::format("{:.0f} bytes must be copied, but only {:.0f} fit "
                                               "under the disk limit of {}%; add a broker first",
                                               needed, room, percent));
  }

  // Returns the bytes of the new replicas, as far as the sizes are known.
  int64_t GrowthOf(const Topic& topic, int32_t factor) const {
    double bytes = 0;
    for (const BrokerId id : staying_) {
      const BrokerSizes* sizes = SizesOf(id);
      for (int i = 0; sizes != nullptr && i < sizes->report.topics_size(); ++i) {
        const auto& reported = sizes->report.topics(i);
        for (int j = 0; reported.topic_id() == topic.id.bytes() && j < reported.bytes_size(); ++j) {
          bytes += static_cast<double>(reported.bytes(j));
        }
      }
    }
    const int32_t current = std::max(topic.replication_factor(), 1);
    return static_cast<int64_t>(std::clamp(bytes / current * (factor - current), 0.0, 1e18));
  }

 private:
  const BrokerSizes* SizesOf(BrokerId id) const {
    return context_.sizes == nullptr ? nullptr : context_.sizes->Find(id);
  }

  absl::Status CheckRacks() const {
    const BrokersImage& brokers = context_.image.brokers();
    struct Service {
      BrokerList without_rack;
      bool has_racks = false;
    };
    std::map<std::vector<std::string>, Service> services;  // by the topics that they serve
    for (const auto& [id, broker] : brokers.brokers) {
      if (!broker->is_active() || !MayGetReplicas(*broker, brokers) ||
          ServesOnlyExclusiveTopics(context_.image, id)) {
        continue;
      }
      if (broker->rack.empty()) {
        services[broker->topics].without_rack.push_back(id);
      } else {
        services[broker->topics].has_racks = true;
      }
    }
    for (const auto& [topics, service] : services) {
      if (service.has_racks && !service.without_rack.empty()) {
        return Unsafe(MissingRacksText(service.without_rack));
      }
    }
    return absl::OkStatus();
  }

  absl::Status CheckBrokerCount(const Topic& topic, size_t factor) const {
    size_t count = 0;
    for (auto id = staying_.begin(); id != staying_.end() && count < factor; ++id) {
      const Broker& broker = *context_.image.brokers().Find(*id);
      count +=
          topic.is_exclusive || ServesReplicatedTopic(context_.image, broker, *topic.name) ? 1 : 0;
    }
    return factor <= count
               ? absl::OkStatus()
               : Unsafe(fmt::format("topic {} needs {} replicas, but only {} brokers would hold "
                                    "replicas; add a broker, or use a lower replication factor",
                                    *topic.name, factor, count));
  }

  // Checks that a partition with `count` replicas can get a new one on its way to `factor`.
  absl::Status CheckCopy(const Topic& topic, size_t count, size_t factor) const {
    KVORUM_RETURN_IF_ERROR(CheckBrokerCount(topic, factor));
    KVORUM_RETURN_IF_ERROR(minimums_.CheckKnown(topic));
    if (std::cmp_less(count, minimums_.Of(topic)) && !consent_.accept_write_pause()) {
      return Unsafe(fmt::format(
          "topic {} has {} replicas and min.insync.replicas={}, so acks=all would fail while a "
          "replica is copied; lower the minimum, or pass --accept-write-pause",
          *topic.name, count, minimums_.Of(topic)));
    }
    return absl::OkStatus();
  }

  const CommandContext& context_;
  const v1::BalanceRecord& state_;
  const v1::BalanceConsent& consent_;
  const MinIsrLookup minimums_;
  std::set<BrokerId> staying_;
};

// Returns the item of `items` that `matches`, which is added if there is none.
template <typename Items, typename Predicate>
auto& FindOrAddGoal(Items& items, const Predicate& matches) {
  const auto found = std::find_if(items.begin(), items.end(), matches);
  return found == items.end() ? *items.Add() : *found;
}

absl::Status AddRemovals(const CommandContext& context, const v1::BalanceChange& change,
                         v1::BalanceRecord& state) {
  const auto& ids = change.remove_brokers().broker_ids();
  if (ids.empty() || ids.size() > kMaxBalanceGoals) {
    return InvalidRequest(fmt::format("name 1 to {} brokers to remove", kMaxBalanceGoals));
  }
  const std::set<int32_t> distinct(ids.begin(), ids.end());
  for (const int32_t id : distinct) {
    KVORUM_RETURN_IF_ERROR(CheckBrokerId(id));
    if (context.image.brokers().Find(BrokerId(id)) == nullptr &&
        context.image.topics().LoadOf(BrokerId(id)).replicas == 0) {
      return MakeError(ErrorReason::BROKER_ID_NOT_REGISTERED,
                       fmt::format("broker {} is not registered and has no replicas", id));
    }
    auto& removal = FindOrAddGoal(*state.mutable_removals(),
                                  [id](const auto& other) { return other.broker_id() == id; });
    removal.set_broker_id(id);
    *removal.mutable_consent() = change.consent();
  }
  if (state.removals_size() > kMaxBalanceGoals) {
    return TooManyGoals("removals");
  }
  const GoalCheck check(context, state, change.consent());
  for (const int32_t id : distinct) {
    KVORUM_RETURN_IF_ERROR(check.CheckRemoval(BrokerId(id)));
  }
  for (const auto& removal : state.removals()) {  // earlier ones keep their own consent
    if (!distinct.contains(removal.broker_id())) {
      KVORUM_RETURN_IF_ERROR(
          GoalCheck(context, state, removal.consent()).CheckRemoval(BrokerId(removal.broker_id())));
    }
  }
  KVORUM_RETURN_IF_ERROR(check.CheckFactors());
  return check.CheckSpace(0);
}

absl::Status AddFactor(const CommandContext& context, const v1::BalanceChange& change,
                       v1::BalanceRecord& state) {
  const int32_t wanted = change.set_replicas().replication_factor();
  if (wanted < 1 || std::cmp_greater_equal(wanted, kMaxReplicas)) {
    return MakeError(ErrorReason::INVALID_REPLICATION_FACTOR,
                     fmt::format("the replication factor must be 1 to {}", kMaxReplicas - 1));
  }
  const Topic* topic = context.image.topics().Find(change.set_replicas().topic());
  if (topic == nullptr) {
    return MakeError(
        ErrorReason::UNKNOWN_TOPIC_OR_PARTITION,
        fmt::format("topic {} does not exist", ShownText(change.set_replicas().topic())));
  }
  auto& factor = FindOrAddGoal(*state.mutable_factors(), [topic](const auto& other) {
    return other.topic_id() == topic->id.bytes();
  });
  factor.set_topic_id(topic->id.ToBytes());
  factor.set_replication_factor(wanted);
  *factor.mutable_consent() = change.consent();
  if (state.factors_size() > kMaxBalanceGoals) {
    return TooManyGoals("replication factors");
  }
  const GoalCheck check(context, state, change.consent());
  KVORUM_RETURN_IF_ERROR(check.CheckFactor(*topic, static_cast<size_t>(wanted)));
  const int64_t growth = check.GrowthOf(*topic, wanted);
  return growth > 0 ? check.CheckSpace(growth) : absl::OkStatus();
}

absl::Status ChangeBalanceSettings(const MetadataImage& image, const v1::BalanceSettings& change,
                                   v1::BalanceRecord& state) {
  const bool watched_brokers = state.settings().on_new_broker();
  if (change.has_excluded_topics()) {  // the new list replaces the old one
    KVORUM_RETURN_IF_ERROR(CheckTopicPatterns(change.excluded_topics().patterns()));
    state.mutable_settings()->clear_excluded_topics();
  }
  state.mutable_settings()->MergeFrom(change);
  const v1::BalanceSettings wanted = SettingsOf(state);
  KVORUM_RETURN_IF_ERROR(CheckThrottleRate(wanted.rate_bytes_per_second()));
  if (wanted.heal_after_ms() != 0 &&
      (wanted.heal_after_ms() < kMinHealAfterMs || wanted.heal_after_ms() > kMaxHealAfterMs)) {
    return InvalidRequest("the delay of healing must be 1 second to 30 days, or 0 for off");
  }
  if (wanted.disk_limit_percent() < 1 || wanted.disk_limit_percent() > 90) {
    return InvalidRequest("the disk limit must be 1 to 90 percent");
  }
  // Only other values than the defaults are stored, so that resetting them allows a downgrade.
  const v1::BalanceSettings defaults = SettingsOf({});
  v1::BalanceSettings& stored = *state.mutable_settings();
  stored.Clear();
  if (wanted.rate_bytes_per_second() != defaults.rate_bytes_per_second()) {
    stored.set_rate_bytes_per_second(wanted.rate_bytes_per_second());
  }
  if (wanted.heal_after_ms() != 0) {
    stored.set_heal_after_ms(wanted.heal_after_ms());
  }
  if (wanted.disk_limit_percent() != defaults.disk_limit_percent()) {
    stored.set_disk_limit_percent(wanted.disk_limit_percent());
  }
  if (!wanted.excluded_topics().patterns().empty()) {
    *stored.mutable_excluded_topics() = wanted.excluded_topics();
  }
  if (!wanted.on_new_broker()) {
    state.clear_known_brokers();
    return absl::OkStatus();
  }
  stored.set_on_new_broker(true);
  if (!watched_brokers) {
    for (const auto& [id, broker] : image.brokers().brokers) {
      if (!broker->is_ephemeral) {
        state.add_known_brokers(id.value());
      }
    }
  }
  return absl::OkStatus();
}

absl::Status ApplyBalanceAction(const CommandContext& context, const v1::BalanceChange& change,
                                v1::BalanceRecord& state) {
  switch (change.action()) {
    case v1::BalanceChange::ACTION_REBALANCE:
      *state.mutable_rebalance() = change.consent();
      return GoalCheck(context, state, change.consent()).CheckRebalance();
    case v1::BalanceChange::ACTION_PAUSE:
    case v1::BalanceChange::ACTION_RESUME:
      state.set_paused(change.action() == v1::BalanceChange::ACTION_PAUSE);
      return absl::OkStatus();
    case v1::BalanceChange::ACTION_CANCEL:
      state.clear_removals();
      state.clear_factors();
      state.clear_rebalance();
      for (BalanceMove& move : *state.mutable_moves()) {
        move.set_cancelled(true);
      }
      return absl::OkStatus();
    default:
      return InvalidRequest("the change is empty or unknown; set one of its fields");
  }
}

}  // namespace

absl::StatusOr<CommandResult<v1::AlterBalanceResponse>> Execute(
    const CommandContext& context, const v1::AlterBalanceRequest& request) {
  v1::BalanceChange change = request.change();
  change.DiscardUnknownFields();  // parts of it are copied into the record
  v1::BalanceRecord state = CurrentBalance(context.image, context.generation);
  KVORUM_RETURN_IF_ERROR(change.has_remove_brokers() ? AddRemovals(context, change, state)
                         : change.has_set_replicas() ? AddFactor(context, change, state)
                         : change.has_reassign() ? AddManualMoves(context, change.reassign(), state)
                         : change.has_settings()
                             ? ChangeBalanceSettings(context.image, change.settings(), state)
                             : ApplyBalanceAction(context, change, state));
  UpdateOutcome(change, *state.mutable_outcome());
  CommandResult<v1::AlterBalanceResponse> result;
  StoreBalance(context.image, context.generation, std::move(state), result.records);
  return result;
}

std::string MissingRacksText(const BrokerList& brokers) {
  constexpr int64_t kMaxNamed = 50;
  const auto end = brokers.begin() + std::min<int64_t>(std::ssize(brokers), kMaxNamed);
  return fmt::format(
      "only some brokers have a rack; set one (broker.rack in Kafka) on broker{} {}{}, or use "
      "`kvorumctl broker remove`",
      brokers.size() > 1 ? "s" : "", fmt::join(brokers.begin(), end, ", "),
      end == brokers.end() ? "" : " and more");
}

void UpdateOutcome(const v1::BalanceChange& change, v1::BalanceOutcome& outcome) {
  if (change.has_remove_brokers() || change.has_set_replicas() ||
      change.action() == v1::BalanceChange::ACTION_REBALANCE) {
    outcome.Clear();
    outcome.set_result(v1::BalanceOutcome::RESULT_PENDING);
  } else if (change.action() == v1::BalanceChange::ACTION_CANCEL && IsPending(outcome)) {
    outcome.set_result(v1::BalanceOutcome::RESULT_CANCELLED);
  } else if (change.action() == v1::BalanceChange::ACTION_CANCEL) {
    outcome.Clear();
  }
}

}  // namespace kvorum
