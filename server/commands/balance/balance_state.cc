#include "server/commands/balance/balance_state.h"

#include <algorithm>
#include <utility>

#include "server/metadata/common/record_visit.h"

namespace kvorum {

v1::BalanceRecord CurrentBalance(const MetadataImage& image, uint64_t generation) {
  v1::BalanceRecord state = image.balance().state();
  const bool is_in_use =
      HasBalanceGoals(state) || state.has_settings() || IsPending(state.outcome());
  if (is_in_use && state.generation() != generation) {
    state.set_paused(true);
  }
  return state;
}

void StoreBalance(const MetadataImage& image, uint64_t generation, v1::BalanceRecord state,
                  std::vector<v1::MetadataRecord>& records) {
  state.clear_generation();
  if (state.outcome().ByteSizeLong() == 0) {
    state.clear_outcome();
  }
  if (state.settings().ByteSizeLong() == 0) {
    state.clear_settings();
  }
  if (state.ByteSizeLong() > 0) {
    state.set_generation(generation);
  }
  if (state.SerializeAsString() != image.balance().state().SerializeAsString()) {
    *records.emplace_back().mutable_balance() = std::move(state);
  }
}

v1::BalanceSettings SettingsOf(const v1::BalanceRecord& state) {
  v1::BalanceSettings settings;
  settings.set_rate_bytes_per_second(50'000'000);
  settings.set_heal_after_ms(0);
  settings.set_on_new_broker(false);
  settings.set_disk_limit_percent(80);
  settings.MergeFrom(state.settings());
  return settings;
}

bool HasBalanceGoals(const v1::BalanceRecord& state) {
  return !state.removals().empty() || !state.factors().empty() || state.has_rebalance() ||
         !state.moves().empty();
}

int64_t CopyRateOf(const v1::BalanceRecord& state) {
  const int64_t setting = SettingsOf(state).rate_bytes_per_second();
  int64_t lowest = INT64_MAX;
  for (const BalanceMove& move : state.moves()) {
    if (!AddedBy(move).empty()) {
      lowest = std::min(lowest, IsManual(move) ? move.requested_rate() : setting);
    }
  }
  return lowest == INT64_MAX ? setting : lowest;
}

BrokerList ToBrokers(const google::protobuf::RepeatedField<int32_t>& ids) {
  BrokerList brokers;
  for (const int32_t id : ids) {
    brokers.push_back(BrokerId(id));
  }
  return brokers;
}

void SetBrokers(const BrokerList& brokers, google::protobuf::RepeatedField<int32_t>& ids) {
  ids.Clear();
  for (const BrokerId id : brokers) {
    ids.Add(id.value());
  }
}

std::optional<Partition> FindMovingPartition(const MetadataImage& image, const BalanceMove& move) {
  const Topic* topic = image.topics().Find(ToTopicId(move.topic_id()));
  std::optional<Partition> partition =
      topic == nullptr ? std::nullopt : topic->partitions.Find(move.partition_index());
  if (!partition.has_value() || (move.started() && !partition->is_reassigning()) ||
      Without(partition->replicas, partition->removing) !=
          ToBrokers(partition->is_reassigning() ? move.target() : move.replicas())) {
    return std::nullopt;
  }
  return partition;
}

}  // namespace kvorum
