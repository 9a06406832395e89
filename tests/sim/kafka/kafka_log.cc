#include "tests/sim/kafka/kafka_log.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "server/base/check.h"

namespace kvorum::sim {
namespace {

constexpr int8_t kKafkaTopicResource = 2;
constexpr int8_t kKafkaBrokerResource = 4;

template <typename Record>
Record DecodeKafkaRecord(std::string_view bytes, int16_t version) {
  Record record;
  kafka::Reader reader(bytes, {.version = version});
  reader(record);
  KVORUM_CHECK(reader.error().empty() && reader.rest().empty(),
               "invariant 49 KafkaSurvives: a record cannot be decoded: {}", reader.error());
  return record;
}

// Returns -1 for a data record.
int ControlTypeOf(const KafkaBatch::Record& record) {
  return record.key.empty() ? -1 : record.key.back();
}

bool AreSameBrokers(const std::vector<int32_t>& ids, const BrokerList& list) {
  return std::equal(ids.begin(), ids.end(), list.begin(), list.end(),
                    [](int32_t id, BrokerId broker) { return id == broker.value(); });
}

bool IsSamePartition(const kafka::PartitionRecord& ours, const Partition& committed) {
  return ours.leader == committed.leader.value() && ours.leader_epoch == committed.leader_epoch &&
         ours.partition_epoch == committed.partition_epoch &&
         ours.leader_recovery_state.value_or(0) == committed.leader_recovery_state &&
         AreSameBrokers(ours.replicas, committed.replicas) &&
         AreSameBrokers(ours.isr, committed.isr) &&
         AreSameBrokers(ours.adding_replicas, committed.adding) &&
         AreSameBrokers(ours.removing_replicas, committed.removing) &&
         AreSameBrokers(ours.eligible_leader_replicas.value_or(std::vector<int32_t>()),
                        committed.elr);
}

template <typename Target, typename T>
void AssignIfPresent(Target& target, const std::optional<T>& value) {
  if (value.has_value()) {
    target = *value;
  }
}

}  // namespace

KafkaLog KafkaLog::FromSnapshot(OffsetAndEpoch id, std::string_view bytes, const GhostLog& ghost) {
  const GhostBatch* last = ghost.EndingAt(id.offset);
  KVORUM_CHECK(last != nullptr && last->batch.epoch == id.epoch,
               "invariant 50 KafkaLogEqual: snapshot {} is not at a committed position", id);
  const std::vector<KafkaBatch> batches = ParseKafkaBatches(bytes);
  KVORUM_CHECK(
      !batches.empty() &&
          ControlTypeOf(batches.front().records.front()) ==
              kafka::SnapshotHeaderRecord::kControlType &&
          ControlTypeOf(batches.back().records.back()) == kafka::SnapshotFooterRecord::kControlType,
      "invariant 50 KafkaLogEqual: snapshot {} lacks its header or footer", id);
  KafkaLog log;
  log.end_ = id;
  int64_t offset = 0;
  for (const KafkaBatch& batch : batches) {
    KVORUM_CHECK(batch.base_offset == offset, "invariant 50 KafkaLogEqual: snapshot {} has a gap",
                 id);
    offset += std::ssize(batch.records);
    for (const KafkaBatch::Record& record : batch.records) {
      log.Replay(record);
    }
  }
  log.Compare(*last->image);
  return log;
}

void KafkaLog::Append(std::string_view bytes, const GhostLog& ghost) {
  const GhostBatch* committed = nullptr;
  for (const KafkaBatch& batch : ParseKafkaBatches(bytes)) {
    committed = ghost.BeginningAt(end_.offset);
    KVORUM_CHECK(committed != nullptr && batch.base_offset == end_.offset.value() &&
                     batch.epoch == committed->batch.epoch.value() &&
                     batch.timestamp_ms == committed->batch.append_time_ms &&
                     std::cmp_equal(batch.records.size(), committed->batch.record_count),
                 "invariant 50 KafkaLogEqual: the batch at {} of epoch {} is not the committed "
                 "batch after {}",
                 batch.base_offset, batch.epoch, end_);
    end_ = {committed->batch.end_offset(), committed->batch.epoch};
    for (const KafkaBatch::Record& record : batch.records) {
      Replay(record);
    }
  }
  if (committed != nullptr) {
    Compare(*committed->image);
  }
}

void KafkaLog::Require(bool holds, std::string_view what) const {
  KVORUM_CHECK(holds, "invariant 51 KafkaImageEqual: at {}: {}", end_, what);
}

void KafkaLog::Replay(const KafkaBatch::Record& record) {
  if (!record.key.empty()) {
    return ReplayControl(record);
  }
  kafka::Reader reader(record.value, {});
  const uint32_t frame_version = reader.Varint();
  const uint32_t type = reader.Varint();
  const auto version = static_cast<int16_t>(reader.Varint());
  const auto apply = [&]<typename Record>(const Record& /*kind*/) {
    const bool is_this = Record::kType.key == type && Record::kType.version == version;
    if (is_this) {
      Apply(DecodeKafkaRecord<Record>(reader.rest(), version));
    }
    return is_this;
  };
  const auto apply_any = [&apply](const auto&... kinds) { return (apply(kinds) || ...); };
  const bool is_known =
      apply_any(kafka::NoOpRecord(), kafka::RegisterBrokerRecord(), kafka::UnregisterBrokerRecord(),
                kafka::BrokerRegistrationChangeRecord(), kafka::TopicRecord(),
                kafka::RemoveTopicRecord(), kafka::PartitionRecord(),
                kafka::PartitionChangeRecord(), kafka::ConfigRecord(), kafka::FeatureLevelRecord(),
                kafka::AccessControlEntryRecord(), kafka::RemoveAccessControlEntryRecord(),
                kafka::ClientQuotaRecord(), kafka::UserScramCredentialRecord(),
                kafka::RemoveUserScramCredentialRecord(), kafka::ProducerIdsRecord());
  KVORUM_CHECK(frame_version == 1 && is_known,
               "invariant 49 KafkaSurvives: unknown record type {} in version {}", type, version);
  Require(features_.contains("metadata.version"), "a record precedes metadata.version");
}

void KafkaLog::ReplayControl(const KafkaBatch::Record& record) {
  if (ControlTypeOf(record) != kafka::VotersRecord::kControlType) {
    return;
  }
  const auto decoded = DecodeKafkaRecord<kafka::VotersRecord>(record.value, 0);
  voters_.clear();
  for (const kafka::VotersRecord::Voter& voter : decoded.voters) {
    KVORUM_CHECK(voter.listeners.size() == 1 && voter.listeners[0].name == "CONTROLLER" &&
                     !voter.listeners[0].host.empty(),
                 "invariant 49 KafkaSurvives: voter {} lacks the broker's listener", voter.id);
    voters_[voter.id] = voter.listeners[0].host;
  }
}

void KafkaLog::Apply(const kafka::RegisterBrokerRecord& record) {
  brokers_[record.broker_id] = {record.broker_epoch, record.fenced, record.in_controlled_shutdown};
}

void KafkaLog::Apply(const kafka::UnregisterBrokerRecord& record) {
  Require(brokers_.erase(record.broker_id) == 1, "an unknown broker is unregistered");
}

void KafkaLog::Apply(const kafka::BrokerRegistrationChangeRecord& record) {
  const auto broker = brokers_.find(record.broker_id);
  Require(broker != brokers_.end() && broker->second.epoch == record.broker_epoch,
          "an unknown registration is changed");
  if (record.fenced.value_or(0) != 0) {
    broker->second.is_fenced = *record.fenced > 0;
  }
  if (record.in_controlled_shutdown == 1) {
    broker->second.is_leaving = true;
  }
}

void KafkaLog::Apply(const kafka::TopicRecord& record) {
  KVORUM_CHECK(record.name != "__cluster_metadata",
               "invariant 49 KafkaSurvives: a topic has the name of the metadata log");
  Require(topics_.emplace(record.topic_id, TopicState{.name = record.name}).second,
          "a topic is created twice");
}

// The topic's configs stay, as they do in a broker that loads its creation and deletion together.
void KafkaLog::Apply(const kafka::RemoveTopicRecord& record) {
  Require(topics_.erase(record.topic_id) == 1, "an unknown topic is deleted");
}

void KafkaLog::Apply(const kafka::PartitionRecord& record) {
  Require(topics_.contains(record.topic_id), "a partition precedes its topic");
  topics_.at(record.topic_id).partitions[record.index] = record;
}

void KafkaLog::Apply(const kafka::PartitionChangeRecord& record) {
  const auto topic = topics_.find(record.topic_id);
  Require(topic != topics_.end() && topic->second.partitions.contains(record.index),
          "an unknown partition is changed");
  Require(!record.replicas.has_value() || (record.directories.has_value() &&
                                           record.directories->size() == record.replicas->size()),
          "new replicas lack their directories");
  kafka::PartitionRecord& partition = topic->second.partitions.at(record.index);
  ++partition.partition_epoch;
  partition.leader_epoch += record.leader.has_value() ? 1 : 0;
  AssignIfPresent(partition.leader, record.leader);
  AssignIfPresent(partition.replicas, record.replicas);
  AssignIfPresent(partition.isr, record.isr);
  AssignIfPresent(partition.adding_replicas, record.adding_replicas);
  AssignIfPresent(partition.removing_replicas, record.removing_replicas);
  AssignIfPresent(partition.eligible_leader_replicas, record.eligible_leader_replicas);
  AssignIfPresent(partition.leader_recovery_state, record.leader_recovery_state);
}

void KafkaLog::Apply(const kafka::ConfigRecord& record) {
  constexpr int64_t kMinSegmentBytes = 1 << 20;
  const std::tuple key(record.resource_type, record.resource_name, record.name);
  if (!record.value.has_value()) {
    configs_.erase(key);
    return;
  }
  // This is the one config for which the workload tries values outside Kafka's range.
  KVORUM_CHECK(record.name != "segment.bytes" || std::stoll(*record.value) >= kMinSegmentBytes,
               "invariant 49 KafkaSurvives: segment.bytes is {}", *record.value);
  configs_[key] = *record.value;
}

void KafkaLog::Apply(const kafka::FeatureLevelRecord& record) {
  features_[record.name] = record.level;
}

void KafkaLog::Apply(const kafka::AccessControlEntryRecord& record) {
  Require(acls_.insert(record.id).second, "an ACL is created twice");
}

void KafkaLog::Apply(const kafka::RemoveAccessControlEntryRecord& record) {
  Require(acls_.erase(record.id) == 1, "an unknown ACL is deleted");
}

void KafkaLog::Compare(const MetadataImage& image) const {
  CompareTopics(image);
  Require(brokers_.size() == image.brokers().brokers.size(), "the numbers of brokers differ");
  for (const auto& [id, ours] : brokers_) {
    // Kafka's records cannot clear the controlled shutdown of a fenced broker.
    const Broker* broker = image.brokers().Find(BrokerId(id));
    Require(broker != nullptr && ours.epoch == broker->epoch.value() &&
                ours.is_fenced == broker->is_fenced &&
                (ours.is_fenced || ours.is_leaving == broker->in_controlled_shutdown),
            "a registration differs");
  }
  std::map<int32_t, std::string> voters;
  for (const v1::KafkaVoter& voter : image.kafka().quorum->voters()) {
    voters[voter.node_id()] = voter.host();
  }
  Require(voters == voters_, "the voters differ");
  decltype(configs_) configs;
  for (const auto& [key, record] : image.configs().configs) {
    const bool is_topic = key.type == v1::CONFIG_RESOURCE_TYPE_TOPIC;
    configs[{is_topic ? kKafkaTopicResource : kKafkaBrokerResource, record->resource_name(),
             record->name()}] = record->has_secret() ? record->secret() : record->value();
  }
  Require(configs == configs_, "the configs differ");
  Require(acls_.size() == image.acls().by_id.size(), "the ACLs differ");
  Require(features_.at("metadata.version") == image.features().LevelOf("kafka.metadata.version"),
          "metadata.version differs");
}

void KafkaLog::CompareTopics(const MetadataImage& image) const {
  Require(topics_.size() == image.topics().by_id.size(), "the numbers of topics differ");
  for (const auto& [id, ours] : topics_) {
    const Topic* topic = image.topics().Find(id);
    Require(topic != nullptr && ours.name == *topic->name &&
                std::cmp_equal(ours.partitions.size(), topic->partition_count()),
            "a topic differs");
    for (const auto& [index, partition] : topic->partitions) {
      const kafka::PartitionRecord& record = ours.partitions.at(index);
      KVORUM_CHECK(IsSamePartition(record, partition),
                   "invariant 51 KafkaImageEqual: at {}: partition {} of {} has leader {}, leader "
                   "epoch {} and partition epoch {}, and is committed as {}",
                   end_, index, ours.name, record.leader, record.leader_epoch,
                   record.partition_epoch, partition.ToRecord(id, index).ShortDebugString());
    }
  }
}

}  // namespace kvorum::sim
