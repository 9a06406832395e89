#include "server/commands/balance/throttles.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <string>

#include "absl/strings/str_split.h"
#include "server/base/errors.h"
#include "server/metadata/common/request_checks.h"

namespace kvorum {
namespace {

constexpr size_t kMaxThrottleListBytes = 32'767;  // the longest config value that Kafka reads
constexpr int64_t kMinThrottleRate = 1'000;
constexpr int64_t kMaxThrottleRate = 1'000'000'000'000;

bool ThrottlesEverything(std::string_view list) { return list.find('*') != std::string_view::npos; }

// One of the two throttle lists of a topic.
class ThrottleList {
 public:
  ThrottleList(const MetadataImage& image, const Topic& topic, std::string_view name) {
    if (const std::string* value =
            image.configs().Find({v1::CONFIG_RESOURCE_TYPE_TOPIC, *topic.name, name})) {
      entries_ = absl::StrSplit(*value, ',', absl::SkipEmpty());
      bytes_ = value->size();
      is_wildcard_ = ThrottlesEverything(*value);
    }
    stored_ = entries_;
  }

  bool Has(int32_t partition, BrokerId broker) const {
    return is_wildcard_ || std::ranges::find(entries_, Entry(partition, broker)) != entries_.end();
  }
  // Returns false if the list has the entry or is full.
  bool Add(int32_t partition, BrokerId broker) {
    std::string entry = Entry(partition, broker);
    if (Has(partition, broker) || bytes_ + entry.size() + 1 > kMaxThrottleListBytes) {
      return false;
    }
    bytes_ += entry.size() + 1;
    entries_.push_back(std::move(entry));
    return true;
  }
  void Remove(int32_t partition, BrokerId broker) {
    std::erase(entries_, Entry(partition, broker));
  }

  bool is_changed() const { return entries_ != stored_; }
  std::string value() const { return fmt::format("{}", fmt::join(entries_, ",")); }

 private:
  static std::string Entry(int32_t partition, BrokerId broker) {
    return fmt::format("{}:{}", partition, broker);
  }

  std::vector<std::string> entries_;
  std::vector<std::string> stored_;
  size_t bytes_ = 0;
  bool is_wildcard_ = false;
};

// Any of the existing replicas can become the leader that sends the copy.
BrokerList ThrottledBrokers(const BalanceMove& move, std::string_view list) {
  const BrokerList added = AddedBy(move);
  return list == kLeaderThrottles && !added.empty() ? ToBrokers(move.replicas()) : added;
}

// An empty value removes the config.
v1::MetadataRecord ThrottleRecord(const ConfigKey& key, const std::string& value) {
  v1::MetadataRecord record;
  const auto set_key = [&key](auto& config) {
    config.set_resource_type(key.type);
    config.set_resource_name(std::string(key.resource));
    config.set_name(std::string(key.name));
  };
  if (value.empty()) {
    set_key(*record.mutable_remove_config());
  } else {
    set_key(*record.mutable_config());
    record.mutable_config()->set_value(value);
  }
  return record;
}

void SyncThrottleLists(const MetadataImage& image, std::string_view name, v1::BalanceRecord& state,
                       std::vector<v1::MetadataRecord>& records) {
  std::map<std::string_view, ThrottleList> lists;  // by topic name
  const auto list_of = [&](const BalanceMove& move) -> ThrottleList* {
    const Topic* topic = image.topics().Find(ToTopicId(move.topic_id()));
    return topic == nullptr ? nullptr
                            : &lists.try_emplace(*topic->name, image, *topic, name).first->second;
  };
  const auto owned = [name](const BalanceMove& move) {
    return ToBrokers(name == kLeaderThrottles ? move.leader_throttles()
                                              : move.follower_throttles());
  };
  std::map<PartitionKey, BrokerList> kept;
  for (const BalanceMove& move : state.moves()) {
    kept[KeyOf(move)] = owned(move);
  }
  for (const BalanceMove& move : image.balance().state().moves()) {
    if (ThrottleList* list = list_of(move)) {
      for (const BrokerId broker : Without(owned(move), kept[KeyOf(move)])) {
        list->Remove(move.partition_index(), broker);
      }
    }
  }
  for (BalanceMove& move : *state.mutable_moves()) {
    ThrottleList* list = list_of(move);
    for (const BrokerId broker : ThrottledBrokers(move, name)) {
      if (list != nullptr && list->Add(move.partition_index(), broker) &&
          !Contains(owned(move), broker)) {
        (name == kLeaderThrottles ? move.mutable_leader_throttles()
                                  : move.mutable_follower_throttles())
            ->Add(broker.value());
      }
    }
  }
  for (const auto& [topic, list] : lists) {
    if (list.is_changed()) {
      records.push_back(
          ThrottleRecord({v1::CONFIG_RESOURCE_TYPE_TOPIC, topic, name}, list.value()));
    }
  }
}

// Sets a cluster-wide rate to `wanted`, or removes it for 0. Returns the rate that balancing owns
// afterwards. A rate other than `own` is the operator's and stays.
int64_t SyncThrottleRate(const MetadataImage& image, std::string_view name, int64_t own,
                         int64_t wanted, std::vector<v1::MetadataRecord>& records) {
  const ConfigKey key{v1::CONFIG_RESOURCE_TYPE_BROKER, "", name};
  const std::string* current = image.configs().Find(key);
  if (current != nullptr && (own == 0 || *current != std::to_string(own))) {
    return 0;
  }
  if (wanted != (current == nullptr ? 0 : own)) {
    records.push_back(ThrottleRecord(key, wanted == 0 ? "" : std::to_string(wanted)));
  }
  return wanted;
}

}  // namespace

std::vector<v1::MetadataRecord> SyncThrottles(const MetadataImage& image, int64_t follower_traffic,
                                              v1::BalanceRecord& state) {
  std::vector<v1::MetadataRecord> records;
  SyncThrottleLists(image, kLeaderThrottles, state, records);
  SyncThrottleLists(image, kFollowerThrottles, state, records);
  const bool copies = std::any_of(state.moves().begin(), state.moves().end(),
                                  [](const BalanceMove& move) { return !AddedBy(move).empty(); });
  const int64_t rate = copies ? CopyRateOf(state) : 0;
  // The allowance has a reserve and stays while it is adequate, so that the config seldom changes.
  const int64_t needed = copies ? follower_traffic : 0;
  int64_t allowance = state.own_leader_rate() - rate;
  if (allowance < needed || allowance > 2 * needed) {
    allowance = needed + needed / 4;
  }
  state.set_own_leader_rate(SyncThrottleRate(image, kLeaderThrottleRate, state.own_leader_rate(),
                                             rate + allowance, records));
  state.set_own_follower_rate(
      SyncThrottleRate(image, kFollowerThrottleRate, state.own_follower_rate(), rate, records));
  return records;
}

bool IsThrottled(const MetadataImage& image, const BalanceMove& move) {
  const Topic* topic = image.topics().Find(ToTopicId(move.topic_id()));
  if (topic == nullptr) {
    return false;
  }
  for (const std::string_view name : {kLeaderThrottles, kFollowerThrottles}) {
    const ThrottleList list(image, *topic, name);
    for (const BrokerId broker : ThrottledBrokers(move, name)) {
      if (!list.Has(move.partition_index(), broker)) {
        return false;
      }
    }
  }
  return true;
}

absl::Status CheckNoThrottles(const MetadataImage& image) {
  return image.balance().HasThrottles()
             ? MakeError(
                   ErrorReason::UNSAFE_OPERATION,
                   "balancing has set throttles that KRaft would never remove; on the running "
                   "cluster, first run `kvorumctl balance pause --wait finished`")
             : absl::OkStatus();
}

absl::Status CheckThrottleRate(int64_t rate) {
  return rate >= kMinThrottleRate && rate <= kMaxThrottleRate
             ? absl::OkStatus()
             : InvalidRequest("the rate must be 1 kB/s to 1 TB/s");
}

absl::Status CheckNoWildcardThrottle(const MetadataImage& image) {
  for (const auto& [key, config] : image.configs().configs) {
    if ((key.name == kLeaderThrottles || key.name == kFollowerThrottles) &&
        ThrottlesEverything(config->value())) {
      return MakeError(ErrorReason::UNSAFE_OPERATION,
                       fmt::format("topic {0} has {1}=*, so a rate would throttle its ordinary "
                                   "replication; run `kvorumctl config unset --topic {0} {1}`",
                                   key.resource, key.name));
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum
