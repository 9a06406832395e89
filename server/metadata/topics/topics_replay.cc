// Applies records to the topics image and maintains its counts and indexes.
#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/base/crc32c.h"
#include "server/metadata/common/entity_hash.h"
#include "server/metadata/topics/topics_image.h"

namespace kvorum {
namespace {

// The upper bound of a record's min_insync_replicas.
constexpr int32_t kMaxMinInsyncReplicas = static_cast<int32_t>(kMaxReplicas);

template <typename Record>
Uuid CheckedTopicId(const Record& record, Offset offset) {
  const std::optional<Uuid> id = Uuid::FromBytes(record.topic_id());
  KVORUM_CHECK(id.has_value(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(!id->is_zero(), "offset {}: {}", offset, record.ShortDebugString());
  return *id;
}

bool HasDuplicates(const BrokerList& list) {
  for (auto at = list.begin(); at != list.end(); ++at) {
    if (std::find(list.begin(), at, *at) != at) {
      return true;
    }
  }
  return false;
}

// Returns true if `part` is a subsequence of `whole`.
bool IsSubsequence(const BrokerList& part, const BrokerList& whole) {
  auto next = part.begin();
  for (const BrokerId id : whole) {
    if (next != part.end() && *next == id) {
      ++next;
    }
  }
  return next == part.end();
}

bool AreDisjoint(const BrokerList& a, const BrokerList& b) {
  return std::none_of(a.begin(), a.end(), [&b](BrokerId id) { return Contains(b, id); });
}

}  // namespace

std::string_view PartitionFault(const Partition& partition) {
  const BrokerList& replicas = partition.replicas;
  if (replicas.empty() || replicas.size() > kMaxReplicas || HasDuplicates(replicas) ||
      *std::min_element(replicas.begin(), replicas.end()) < BrokerId{0}) {
    return "its replicas";
  }
  for (const BrokerList* part :
       {&partition.isr, &partition.elr, &partition.adding, &partition.removing}) {
    if (!part->empty() && !IsSubsequence(*part, replicas)) {
      return "a list that is not a subset of its replicas";
    }
  }
  if (!AreDisjoint(partition.elr, partition.isr)) {
    return "an eligible leader that is in sync";
  }
  if (partition.replicas.size() == partition.adding.size()) {
    return "its reassignment";
  }
  if (partition.leader != kNoLeader && !Contains(partition.isr, partition.leader)) {
    return "a leader that is not in sync";
  }
  if (partition.last_known_leader != kNoLeader &&
      (partition.leader != kNoLeader || !Contains(replicas, partition.last_known_leader))) {
    return "its last known leader";
  }
  if (partition.leader_epoch < 0 || partition.partition_epoch < 0) {
    return "its epochs";
  }
  return {};
}

namespace {

template <typename Record>
void CheckPartition(const Partition& partition, const Record& record, Offset offset) {
  const std::string_view fault = PartitionFault(partition);
  KVORUM_CHECK(fault.empty(), "offset {}: {}: {}", offset, fault, record.ShortDebugString());
  KVORUM_CHECK(record.last_known_elr_size() <= 1, "offset {}: {}", offset,
               record.ShortDebugString());
  for (const std::string& directory : record.directories()) {
    KVORUM_CHECK((directory.empty() || directory.size() == Uuid::kBytes) &&
                     static_cast<size_t>(record.directories_size()) == partition.replicas.size(),
                 "offset {}: invalid directories: {}", offset, record.ShortDebugString());
  }
  KVORUM_CHECK(v1::LeaderRecoveryState_IsValid(partition.leader_recovery_state), "offset {}: {}",
               offset, record.ShortDebugString());
}

uint64_t HashOf(const Topic& topic) {
  return EntityHash(v1::MetadataRecord::kTopic, topic.ToRecord());
}

// `row` encodes `partition`. Directories are hashed by id, because their numbers in the row differ
// between controllers.
uint64_t HashOf(const Topic& topic, int32_t index, const Partition& partition,
                std::string_view row) {
  const uint64_t seed = topic.hash_seed + static_cast<uint64_t>(index);
  if (partition.directories.empty()) {
    return Hash64(row, seed);
  }
  std::string bytes = EncodeRow(partition);
  for (const Uuid& directory : partition.directories) {
    bytes += directory.bytes();
  }
  return Hash64(bytes, seed);
}

// Encodes a partition that is about to be stored in `topic`.
std::string RowFor(const Partition& partition, Topic& topic, TopicsImage& image) {
  std::string row = EncodeRow(partition, image.directories);
  if (!partition.directories.empty()) {
    topic.partitions.SetDirectoryIds(image.directories.ids);
  }
  return row;
}

// Returns the topic that `record` refers to, which must exist.
template <typename Record>
Topic& CheckedFind(const Record& record, Offset offset, TopicsImage& image) {
  const Uuid id = CheckedTopicId(record, offset);
  if (image.last.topic == nullptr || image.last.topic->id != id) {
    image.last.topic = image.by_id.FindMutable(id);
  }
  KVORUM_CHECK(image.last.topic != nullptr, "offset {}: no such topic: {}", offset,
               record.ShortDebugString());
  return *image.last.topic;
}

// A change to one partition. `before` is null for a creation.
struct PartitionStep {
  const Partition* before = nullptr;
  const Partition* after = nullptr;
};

void AddLoad(BrokerId broker, const BrokerLoad& more, TopicsImage& image) {
  BrokerLoad* load = image.loads.FindMutable(broker);
  if (load == nullptr) {
    image.loads.Insert(broker, more);
    return;
  }
  load->replicas += more.replicas;
  load->in_sync += more.in_sync;
  load->leaders += more.leaders;
  load->removing += more.removing;
  if (*load == BrokerLoad()) {
    image.loads.Erase(broker);
  }
}

// Adds the replica of `partition` on `broker` to `load`, or subtracts it if `sign` is -1.
void AddReplica(const Partition& partition, BrokerId broker, int32_t sign, BrokerLoad& load) {
  load.replicas += sign;
  load.in_sync += Contains(partition.isr, broker) ? sign : 0;
  load.leaders += partition.leader == broker ? sign : 0;
  load.removing += Contains(partition.removing, broker) ? sign : 0;
}

// Adds `partition` to the load of each of its replicas, or subtracts it if `sign` is -1.
void AddLoads(const Partition& partition, int32_t sign, TopicsImage& image) {
  for (const BrokerId id : partition.replicas) {
    BrokerLoad more;
    AddReplica(partition, id, sign, more);
    AddLoad(id, more, image);
  }
}

// Updates the loads for the common case of a change that keeps the replicas.
void MoveLoads(const Partition& before, const Partition& after, TopicsImage& image) {
  const auto step = [](bool was, bool is) { return (is ? 1 : 0) - (was ? 1 : 0); };
  for (const BrokerId id : after.replicas) {
    const BrokerLoad more{
        .in_sync = step(Contains(before.isr, id), Contains(after.isr, id)),
        .leaders = step(before.leader == id, after.leader == id),
        .removing = step(Contains(before.removing, id), Contains(after.removing, id))};
    if (more != BrokerLoad()) {
      AddLoad(id, more, image);
    }
  }
}

// Adds `partition` to the counts of the brokers that host it, or subtracts it if `sign` is -1.
void AddHosts(const Topic& topic, const Partition& partition, int32_t sign, TopicsImage& image) {
  for (const BrokerId id : partition.replicas) {
    const HostedTopic key{id, topic.id};
    int32_t* count = image.hosted.FindMutable(key);
    if (count == nullptr) {
      image.hosted.Insert(key, sign);
    } else if ((*count += sign) == 0) {
      image.hosted.Erase(key);
    }
  }
}

// Sets a topic's count for `trait`, and updates the index and the total over all topics.
void SetCount(size_t trait, int32_t count, Topic& topic, TopicsImage& image) {
  const int32_t before = std::exchange(topic.counts[trait], count);
  image.counts[trait] += count - before;
  if (before == 0 && count > 0) {
    image.with_trait[trait].Insert(topic.id, Nothing());
  } else if (before > 0 && count == 0) {
    image.with_trait[trait].Erase(topic.id);
  }
}

void CountTraits(Topic& topic, const PartitionStep& change, TopicsImage& image) {
  for (size_t i = 0; i < kPartitionTraits; ++i) {
    const auto trait = static_cast<PartitionTrait>(i);
    const bool had = change.before != nullptr && HasTrait(topic, *change.before, trait);
    const bool has = HasTrait(topic, *change.after, trait);
    if (had != has) {
      SetCount(i, topic.counts[i] + (has ? 1 : -1), topic, image);
    }
  }
}

// Returns true if the new leader in `after` may lack acknowledged data.
bool IsUncleanElection(const Partition& before, const Partition& after) {
  return after.leader != kNoLeader && after.leader != before.leader &&
         after.leader_recovery_state == v1::LEADER_RECOVERY_STATE_RECOVERING &&
         !Contains(before.isr, after.leader) && !Contains(before.elr, after.leader);
}

// Updates counts, loads and indexes for `change`, but not the partition lists or the hash.
void Count(Topic& topic, const PartitionStep& change, TopicsImage& image) {
  CountTraits(topic, change, image);
  if (change.before != nullptr && change.before->replicas == change.after->replicas) {
    MoveLoads(*change.before, *change.after, image);
    return;
  }
  AddHosts(topic, *change.after, 1, image);
  AddLoads(*change.after, 1, image);
  ++image.partition_count;
  if (change.before != nullptr) {
    AddHosts(topic, *change.before, -1, image);
    AddLoads(*change.before, -1, image);
    --image.partition_count;
  }
}

// Recomputes the effective minimum ISR size and recounts the partitions at or below it.
void UpdateMinInsync(Topic& topic, TopicsImage& image) {
  topic.min_insync_replicas = MinInsyncInEffect(topic, image.default_min_insync_replicas);
  for (const PartitionTrait trait : {PartitionTrait::kAtMinIsr, PartitionTrait::kUnderMinIsr}) {
    int32_t count = 0;
    for (const auto& [index, partition] : topic.partitions) {
      count += HasTrait(topic, partition, trait) ? 1 : 0;
    }
    SetCount(static_cast<size_t>(trait), count, topic, image);
  }
}

}  // namespace

void TopicsImage::Replay(const v1::TopicRecord& record, Offset offset) {
  last.topic = nullptr;
  Topic topic;
  topic.id = CheckedTopicId(record, offset);
  topic.name = std::make_shared<const std::string>(record.name());
  topic.own_min_insync_replicas = std::max(record.min_insync_replicas(), 1);
  topic.min_insync_replicas = MinInsyncInEffect(topic, default_min_insync_replicas);
  topic.is_exclusive = record.exclusive();
  topic.hash_seed = Hash64(record.topic_id(), v1::MetadataRecord::kPartition);
  KVORUM_CHECK(!record.name().empty(), "offset {}: {}", offset, record.ShortDebugString());
  KVORUM_CHECK(record.min_insync_replicas() >= 0, "offset {}: {}", offset,
               record.ShortDebugString());
  KVORUM_CHECK(record.min_insync_replicas() <= kMaxMinInsyncReplicas, "offset {}: {}", offset,
               record.ShortDebugString());
  KVORUM_CHECK(!by_id.Contains(topic.id), "offset {}: id exists: {}", offset,
               record.ShortDebugString());
  const std::string_view name = *topic.name;
  KVORUM_CHECK(!by_name.Contains(name), "offset {}: name exists: {}", offset,
               record.ShortDebugString());
  by_name.Insert(name, TopicIdByName{topic.name, topic.id});
  if (std::optional<std::string> metric_name = MetricNameOf(name)) {
    const bool is_new = by_metric_name.Insert(*std::move(metric_name), topic.id);
    KVORUM_CHECK(is_new, "offset {}: name collides: {}", offset, record.ShortDebugString());
  }
  state_hash += HashOf(topic);
  const Uuid id = topic.id;
  if (topic.is_exclusive) {
    exclusive.Insert(id, {});
  }
  by_id.Insert(id, std::move(topic));
}

void TopicsImage::Replay(const v1::RemoveTopicRecord& record, Offset offset) {
  Topic topic = CheckedFind(record, offset, *this);
  last.topic = nullptr;
  KVORUM_CHECK(*topic.name == record.name(), "offset {}: its name is {}: {}", offset, *topic.name,
               record.ShortDebugString());
  // The shared indexes are updated once for each broker, because their lookups are the main cost.
  std::map<BrokerId, BrokerLoad> removed;
  for (const auto& [index, partition] : topic.partitions) {
    state_hash -= HashOf(topic, index, partition, topic.partitions.RowAt(index));
    for (const BrokerId broker : partition.replicas) {
      AddReplica(partition, broker, -1, removed[broker]);
    }
  }
  for (const auto& [broker, load] : removed) {
    AddLoad(broker, load, *this);
    hosted.Erase(HostedTopic{broker, topic.id});
  }
  for (size_t trait = 0; trait < kPartitionTraits; ++trait) {
    SetCount(trait, 0, topic, *this);
  }
  partition_count -= static_cast<size_t>(topic.partition_count());
  state_hash -= HashOf(topic);
  if (const std::optional<std::string> metric_name = MetricNameOf(*topic.name)) {
    by_metric_name.Erase(*metric_name);
  }
  by_name.Erase(std::string_view(*topic.name));
  exclusive.Erase(topic.id);
  by_id.Erase(topic.id);
}

void TopicsImage::Replay(const v1::PartitionRecord& record, Offset offset) {
  Topic& topic = CheckedFind(record, offset, *this);
  KVORUM_CHECK(record.partition_index() == topic.partition_count(),
               "offset {}: the topic has {} partitions: {}", offset, topic.partition_count(),
               record.ShortDebugString());
  const Partition partition = ToPartition(record);
  CheckPartition(partition, record, offset);
  const std::string row = RowFor(partition, topic, *this);
  state_hash += HashOf(topic, record.partition_index(), partition, row);
  topic.partitions.Append(row);
  Count(topic, {.before = nullptr, .after = &partition}, *this);
}

void TopicsImage::Replay(const v1::PartitionChangeRecord& record, Offset offset) {
  Topic& topic = CheckedFind(record, offset, *this);
  const int32_t index = record.partition_index();
  KVORUM_CHECK(index >= 0 && index < topic.partition_count(), "offset {}: no such partition: {}",
               offset, record.ShortDebugString());
  const std::string_view old_row = topic.partitions.RowAt(index);
  const Partition current = DecodeRow(old_row, directories.ids);
  KVORUM_CHECK(record.partition_epoch() == current.partition_epoch + 1,
               "offset {}: partition epoch is {}: {}", offset, current.partition_epoch,
               record.ShortDebugString());
  // A leader is only ever set together with a new leader epoch.
  const bool is_epoch_kept = record.leader_epoch() == current.leader_epoch;
  KVORUM_CHECK(is_epoch_kept ? record.leader() == current.leader.value()
                             : record.leader_epoch() == current.leader_epoch + 1,
               "offset {}: leader is {} of epoch {}: {}", offset, current.leader,
               current.leader_epoch, record.ShortDebugString());
  const Partition partition = Changed(current, record);
  CheckPartition(partition, record, offset);
  const std::string row = RowFor(partition, topic, *this);
  state_hash += HashOf(topic, index, partition, row) - HashOf(topic, index, current, old_row);
  topic.partitions.Replace(index, row);
  Count(topic, {.before = &current, .after = &partition}, *this);
  unclean_elections += IsUncleanElection(current, partition) ? 1 : 0;
}

void TopicsImage::SetMinInsyncConfig(std::string_view topic_name, int32_t value) {
  const TopicIdByName* found = by_name.Find(topic_name);
  KVORUM_CHECK(found != nullptr, "min.insync.replicas of topic {}, which does not exist",
               topic_name);
  last.topic = by_id.FindMutable(found->id);
  last.topic->configured_min_insync_replicas = value;
  UpdateMinInsync(*last.topic, *this);
}

void TopicsImage::SetDefaultMinInsync(int32_t value) {
  last.topic = nullptr;
  default_min_insync_replicas = std::max(value, 1);
  std::vector<Uuid> affected;
  for (const auto& [id, topic] : by_id) {
    if (MinInsyncInEffect(topic, default_min_insync_replicas) != topic.min_insync_replicas) {
      affected.push_back(id);
    }
  }
  for (const Uuid& id : affected) {
    UpdateMinInsync(*by_id.FindMutable(id), *this);
  }
}

}  // namespace kvorum
