#include "server/kafka/kraft_files/kraft_state.h"

#include <fmt/format.h>

#include <limits>
#include <variant>
#include <vector>

#include "server/kafka/properties/kafka_text.h"

namespace kvorum::kafka {
namespace {

constexpr int32_t kLeaderUnchanged = -2;
constexpr int8_t kRecoveryUnchanged = -1;

template <typename T>
void SetIfPresent(T& field, std::optional<T>& value) {
  if (value.has_value()) {
    field = *std::move(value);
  }
}

// Sets or removes one value of a resource, and forgets a resource without values.
template <typename Key, typename Value>
void SetOrRemove(std::map<Key, std::map<std::string, Value>>& all, const Key& resource,
                 const std::string& name, std::optional<Value> value) {
  std::map<std::string, Value>& values = all[resource];
  if (value.has_value()) {
    values[name] = *std::move(value);
  } else if (values.erase(name); values.empty()) {
    all.erase(resource);
  }
}

// Applies one record. Removing something that does not exist changes nothing and is not an error.
class KraftApplier {
 public:
  explicit KraftApplier(KraftState& state) : state_(state) {}

  const std::string& fault() const { return fault_; }

  void operator()(AnyRegisterBrokerRecord& in) {
    RegisterBrokerRecord& broker = state_.brokers[in.broker_id];
    broker = std::move(in);
  }
  void operator()(UnregisterBrokerRecord& in) { state_.brokers.erase(in.broker_id); }
  template <bool kFenced>
  void operator()(FencingRecord<kFenced>& in) {
    if (RegisterBrokerRecord* broker = FindBroker(in.broker_id, in.broker_epoch)) {
      broker->fenced = kFenced;
    }
  }
  void operator()(AnyBrokerChangeRecord& in) {
    RegisterBrokerRecord* broker = FindBroker(in.broker_id, in.broker_epoch);
    if (broker == nullptr) {
      return;
    }
    if (in.fenced.value_or(0) != 0) {
      broker->fenced = *in.fenced > 0;
    }
    if (in.in_controlled_shutdown.value_or(0) > 0) {
      broker->in_controlled_shutdown = true;
    }
    if (in.log_dirs.has_value() && !in.log_dirs->empty()) {
      broker->log_dirs = std::move(in.log_dirs);
    }
    if (in.cordoned_log_dirs.has_value()) {
      broker->cordoned_log_dirs = std::move(in.cordoned_log_dirs);
    }
  }

  void operator()(TopicRecord& in) {
    if (!state_.topics.emplace(in.topic_id, KraftState::Topic{std::move(in.name), {}}).second) {
      fault_ = fmt::format("topic id {} is created twice", KafkaIdText(in.topic_id));
    }
  }
  void operator()(RemoveTopicRecord& in) {
    if (const KraftState::Topic* topic = FindTopic(in.topic_id)) {
      state_.configs.erase({kTopicResource, topic->name});
      state_.topics.erase(in.topic_id);
    }
  }
  void operator()(AnyPartitionRecord& in) {
    if (KraftState::Topic* topic = FindTopic(in.topic_id)) {
      PartitionRecord& partition = topic->partitions[in.index];
      partition = std::move(in);
    }
  }
  void operator()(PartitionChangeRecord& in) {
    KraftState::Topic* topic = FindTopic(in.topic_id);
    if (topic == nullptr) {
      return;
    }
    if (const auto found = topic->partitions.find(in.index); found != topic->partitions.end()) {
      Merge(in, found->second);
    } else {
      fault_ = fmt::format("partition {} is changed, but does not exist", in.index);
    }
  }
  // As in Kafka, only a partition that has something to clear gets a new epoch.
  void operator()(ClearElrRecord& in) {
    const std::vector<int32_t> none;
    for (auto& [id, topic] : state_.topics) {
      if (!in.topic_name.empty() && in.topic_name != topic.name) {
        continue;
      }
      for (auto& [index, partition] : topic.partitions) {
        if (partition.eligible_leader_replicas.value_or(none) != none ||
            partition.last_known_elr.value_or(none) != none) {
          PartitionChangeRecord change{.eligible_leader_replicas = none, .last_known_elr = none};
          Merge(change, partition);
        }
      }
    }
  }

  void operator()(ConfigRecord& in) {
    SetOrRemove(state_.configs, {in.resource_type, in.resource_name}, in.name, in.value);
  }
  void operator()(ClientQuotaRecord& in) {
    KraftState::QuotaEntity entity;
    for (const QuotaEntityPart& part : in.entity) {
      entity[part.type] = part.name;
    }
    SetOrRemove(state_.quotas, entity, in.key, in.remove ? std::nullopt : std::optional(in.value));
  }
  void operator()(AccessControlEntryRecord& in) { state_.acls[in.id] = in; }
  void operator()(RemoveAccessControlEntryRecord& in) { state_.acls.erase(in.id); }
  void operator()(UserScramCredentialRecord& in) {
    state_.credentials[{in.user, in.mechanism}] = in;
  }
  void operator()(RemoveUserScramCredentialRecord& in) {
    state_.credentials.erase({in.user, in.mechanism});
  }
  void operator()(FeatureLevelRecord& in) {
    if (in.level == 0) {
      state_.features.erase(in.name);
    } else {
      state_.features[in.name] = in.level;
    }
  }
  void operator()(ProducerIdsRecord& in) { state_.producer_ids = in; }
  void operator()(DelegationTokenRecord& in) { state_.delegation_tokens.insert(in.token_id); }
  void operator()(RemoveDelegationTokenRecord& in) { state_.delegation_tokens.erase(in.token_id); }
  void operator()(ZkMigrationStateRecord& /*in*/) { state_.has_zk_migration_state = true; }
  void operator()(RegisterControllerRecord& in) {
    state_.registered_controllers.insert(in.controller_id);
    for (const BrokerListener& listener : in.listeners) {
      state_.controller_listeners.insert(listener.name);
    }
  }
  void operator()(UnregisterControllerRecord& in) {
    state_.registered_controllers.erase(in.controller_id);
  }
  void operator()(VotersRecord& in) { state_.voters = std::move(in); }
  void operator()(KraftVersionRecord& in) {
    if (in.kraft_version > 1) {
      fault_ = fmt::format("kraft.version {} is unknown", in.kraft_version);
    }
  }

  void operator()(NoOpRecord& /*in*/) {}
  void operator()(SnapshotHeaderRecord& /*in*/) {}
  void operator()(SnapshotFooterRecord& /*in*/) {}
  template <uint32_t kKey>
  void operator()(TransactionRecord<kKey>& /*in*/) {
    fault_ = "a transaction marker is out of place";
  }

 private:
  RegisterBrokerRecord* FindBroker(int32_t id, int64_t epoch) {
    const auto found = state_.brokers.find(id);
    if (found == state_.brokers.end() || found->second.broker_epoch != epoch) {
      fault_ = fmt::format("broker {} is changed, but is not registered with epoch {}", id, epoch);
      return nullptr;
    }
    return &found->second;
  }

  KraftState::Topic* FindTopic(const Uuid& id) {
    const auto found = state_.topics.find(id);
    if (found == state_.topics.end()) {
      fault_ = fmt::format("topic id {} does not exist", KafkaIdText(id));
      return nullptr;
    }
    return &found->second;
  }

  void Raise(int32_t& epoch) {
    if (epoch == std::numeric_limits<int32_t>::max()) {
      fault_ = "an epoch of a partition overflows";
    } else {
      ++epoch;
    }
  }

  void Merge(PartitionChangeRecord& change, PartitionRecord& partition) {
    SetIfPresent(partition.replicas, change.replicas);
    SetIfPresent(partition.isr, change.isr);
    SetIfPresent(partition.adding_replicas, change.adding_replicas);
    SetIfPresent(partition.removing_replicas, change.removing_replicas);
    SetIfPresent(partition.directories, change.directories);
    if (change.eligible_leader_replicas.has_value()) {
      partition.eligible_leader_replicas = std::move(change.eligible_leader_replicas);
    }
    if (change.last_known_elr.has_value()) {
      partition.last_known_elr = std::move(change.last_known_elr);
    }
    if (change.leader_recovery_state.value_or(kRecoveryUnchanged) != kRecoveryUnchanged) {
      partition.leader_recovery_state = change.leader_recovery_state;
    }
    if (change.leader.value_or(kLeaderUnchanged) != kLeaderUnchanged) {
      partition.leader = *change.leader;
      Raise(partition.leader_epoch);
    }
    Raise(partition.partition_epoch);
  }

  KraftState& state_;
  std::string fault_;
};

}  // namespace

absl::Status KraftState::Apply(KraftRecord record) {
  KraftApplier applier(*this);
  std::visit(applier, record);
  return applier.fault().empty() ? absl::OkStatus() : absl::DataLossError(applier.fault());
}

}  // namespace kvorum::kafka
