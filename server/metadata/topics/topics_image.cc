#include "server/metadata/topics/topics_image.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/check.h"
#include "server/base/crc32c.h"

namespace kvorum {
namespace {

EntityId TopicEntity(const std::string& id) { return Hash64(id, v1::MetadataRecord::kTopic); }

std::string TextOf(const BrokerList& brokers) {
  std::string text;
  for (const BrokerId id : brokers) {
    text += fmt::format("{}{}", text.empty() ? "" : ",", id);
  }
  return text;
}

std::string TextOf(int32_t index, const Partition& partition) {
  const bool is_recovering =
      partition.leader_recovery_state == v1::LEADER_RECOVERY_STATE_RECOVERING;
  std::string text = fmt::format(
      "    partition {} replicas={} isr={} leader={} leader_epoch={} partition_epoch={}{}", index,
      TextOf(partition.replicas), TextOf(partition.isr), partition.leader, partition.leader_epoch,
      partition.partition_epoch, is_recovering ? " recovering" : "");
  if (!partition.elr.empty()) {
    text += fmt::format(" elr={}", TextOf(partition.elr));
  }
  if (partition.last_known_leader != kNoLeader) {
    text += fmt::format(" last_known_leader={}", partition.last_known_leader);
  }
  if (partition.is_reassigning()) {
    text +=
        fmt::format(" adding={} removing={}", TextOf(partition.adding), TextOf(partition.removing));
  }
  for (size_t i = 0; i < partition.directories.size(); ++i) {
    text += fmt::format("{}{}", i == 0 ? " directories=" : ",", partition.directories[i]);
  }
  return text + "\n";
}

}  // namespace

int32_t Topic::replication_factor() const {
  const std::optional<Partition> first = partitions.Find(0);
  return first.has_value() ? static_cast<int32_t>(first->replication_factor()) : 0;
}

v1::TopicRecord Topic::ToRecord() const {
  v1::TopicRecord record;
  record.set_topic_id(id.ToBytes());
  record.set_name(*name);
  record.set_min_insync_replicas(own_min_insync_replicas);
  record.set_exclusive(is_exclusive);
  return record;
}

bool HasTrait(const Topic& topic, const Partition& partition, PartitionTrait trait) {
  switch (trait) {
    case PartitionTrait::kLeaderless:
      return partition.leader == kNoLeader;
    case PartitionTrait::kUnderReplicated:
      return partition.isr.size() < partition.replication_factor();
    case PartitionTrait::kAtMinIsr:
      return partition.isr.size() <= MinIsr(topic, partition.replicas.size());
    case PartitionTrait::kReassigning:
      return partition.is_reassigning() && !topic.is_exclusive;  // a hand-over copies no data
    case PartitionTrait::kNotPreferredLeader:
      return partition.leader != partition.replicas.front();
    case PartitionTrait::kUnderMinIsr:
      return partition.isr.size() < MinIsr(topic, partition.replicas.size());
  }
  KVORUM_CHECK(false, "no trait {}", static_cast<int>(trait));
}

int64_t CountReplicated(const TopicsImage& topics, PartitionTrait trait) {
  int64_t count = topics.count(trait);
  for (const auto& [id, nothing] : topics.exclusive) {
    count -= topics.Find(id)->count(trait);
  }
  return count;
}

const Topic* TopicsImage::Find(std::string_view name) const {
  const TopicIdByName* found = by_name.Find(name);
  return found == nullptr ? nullptr : by_id.Find(found->id);
}

BrokerLoad TopicsImage::LoadOf(BrokerId broker) const {
  const BrokerLoad* load = loads.Find(broker);
  return load == nullptr ? BrokerLoad() : *load;
}

std::optional<std::string> MetricNameOf(std::string_view topic_name) {
  if (topic_name.find_first_of("._") == std::string_view::npos) {
    return std::nullopt;
  }
  std::string metric_name(topic_name);
  std::replace(metric_name.begin(), metric_name.end(), '.', '_');
  return metric_name;
}

std::vector<PartitionKey> PartitionsInSyncOn(const TopicsImage& image, BrokerId broker) {
  std::vector<PartitionKey> keys;
  const auto visit = [&](const Topic& topic, int32_t index, const Partition& partition) {
    if (Contains(partition.isr, broker)) {
      keys.push_back({topic.id, index});
    }
    return true;
  };
  image.VisitHostedBy(broker, PartitionKey(), visit);
  return keys;
}

TopicsCursor::TopicsCursor(const TopicsImage& image) : next_topic_(image.by_id.begin()) {}

bool TopicsCursor::Next(v1::MetadataRecord& record) {
  if (topic_ != nullptr && next_partition_ < topic_->partition_count()) {
    topic_->partitions.Find(next_partition_)
        ->ToRecord(topic_->id, next_partition_, *record.mutable_partition());
    ++next_partition_;
    return true;
  }
  if (next_topic_ == decltype(next_topic_)()) {
    return false;
  }
  topic_ = &next_topic_->value;
  next_partition_ = 0;
  *record.mutable_topic() = topic_->ToRecord();
  ++next_topic_;
  return true;
}

TopicsCursor TopicsImage::Records() const { return TopicsCursor(*this); }

std::string TopicsImage::ToText() const {
  std::string text;
  for (const auto& [id, topic] : by_id) {
    text += fmt::format("  topic {} id={} min_insync_replicas={}{}\n", *topic.name, id,
                        topic.min_insync_replicas, topic.is_exclusive ? " exclusive" : "");
    for (const auto& [index, partition] : topic.partitions) {
      text += TextOf(index, partition);
    }
  }
  return text;
}

EntityId EntityOf(const v1::TopicRecord& record) { return TopicEntity(record.topic_id()); }
EntityId EntityOf(const v1::RemoveTopicRecord& record) { return TopicEntity(record.topic_id()); }
EntityId EntityOf(const v1::PartitionRecord& record) { return TopicEntity(record.topic_id()); }
EntityId EntityOf(const v1::PartitionChangeRecord& record) {
  return TopicEntity(record.topic_id());
}

EntityId TopicNameEntity(std::string_view name) {
  return Hash64(name, v1::MetadataRecord::kRemoveTopic);
}

}  // namespace kvorum
