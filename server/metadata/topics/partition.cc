#include "server/metadata/topics/partition.h"

#include <array>
#include <utility>

#include "server/base/check.h"

namespace kvorum {
namespace {

constexpr uint8_t kIsRecovering = 1;
constexpr uint8_t kHasMore = 2;  // eligible leaders, a reassignment or a last known leader

// Writes the numbers of a row. Not into a string, which would look for room before each byte.
class RowWriter {
 public:
  void Put(uint64_t value) {
    for (; value >= 0x80; value >>= 7) {
      bytes_[size_++] = static_cast<char>(value | 0x80);
    }
    bytes_[size_++] = static_cast<char>(value);
  }
  std::string Finish() const { return {bytes_.data(), size_}; }

 private:
  static constexpr size_t kMaxNumbers = kMaxReplicas + 10;  // all that EncodeRow puts
  static constexpr size_t kMaxBytesOfNumber = 10;

  std::array<char, kMaxNumbers * kMaxBytesOfNumber> bytes_;  // not set: most stay unused
  size_t size_ = 0;
};

uint64_t TakeVarint(std::string_view& in) {
  uint64_t value = 0;
  for (size_t i = 0; i < in.size(); ++i) {
    const auto byte = static_cast<uint8_t>(in[i]);
    value |= uint64_t{byte & 0x7fu} << (7 * i);
    if (byte < 0x80) {
      in.remove_prefix(i + 1);
      return value;
    }
  }
  KVORUM_CHECK(false, "a row ends within a number");
}

// `part` as bits over `replicas`.
uint64_t MaskOf(const BrokerList& part, const BrokerList& replicas) {
  uint64_t mask = 0;
  uint64_t bit = 1;
  for (const BrokerId replica : replicas) {
    for (const BrokerId id : part) {
      mask |= id == replica ? bit : 0;
    }
    bit <<= 1;
  }
  return mask;
}

void TakeMembers(const BrokerList& replicas, std::string_view& in, BrokerList& members) {
  const uint64_t mask = TakeVarint(in);
  for (size_t i = 0; i < replicas.size(); ++i) {
    if (((mask >> i) & 1) != 0) {
      members.push_back(replicas[i]);
    }
  }
}

// Its place among the replicas, from 1; 0: none.
uint64_t PlaceOf(BrokerId id, const BrokerList& replicas) {
  const auto found = std::find(replicas.begin(), replicas.end(), id);
  return found == replicas.end() ? 0 : static_cast<uint64_t>(found - replicas.begin()) + 1;
}

BrokerId TakeReplica(const BrokerList& replicas, std::string_view& in) {
  const uint64_t place = TakeVarint(in);
  return place == 0 ? kNoLeader : replicas[place - 1];
}

template <typename Ids>
void AddBrokers(const Ids& ids, BrokerList& list) {
  for (const int32_t id : ids) {
    list.push_back(BrokerId{id});
  }
}

std::vector<Uuid> DirectoriesIn(const google::protobuf::RepeatedPtrField<std::string>& ids) {
  std::vector<Uuid> directories;
  for (const std::string& id : ids) {
    directories.push_back(Uuid::FromBytes(id).value_or(Uuid()));
  }
  return directories;
}

// Fills what both partition records carry. REQUIRES: those lists of `partition` are empty.
template <typename Record>
void SetState(const Record& record, Partition& partition) {
  AddBrokers(record.isr(), partition.isr);
  AddBrokers(record.eligible_leader_replicas(), partition.elr);
  AddBrokers(record.adding_replicas(), partition.adding);
  AddBrokers(record.removing_replicas(), partition.removing);
  partition.leader = BrokerId{record.leader()};
  partition.last_known_leader =
      record.last_known_elr().empty() ? kNoLeader : BrokerId{record.last_known_elr(0)};
  partition.leader_epoch = record.leader_epoch();
  partition.partition_epoch = record.partition_epoch();
  partition.leader_recovery_state = record.leader_recovery_state();
}

}  // namespace

Partition ToPartition(const v1::PartitionRecord& record) {
  Partition partition;
  AddBrokers(record.replicas(), partition.replicas);
  partition.SetDirectories(DirectoriesIn(record.directories()));
  SetState(record, partition);
  return partition;
}

Partition Changed(const Partition& current, const v1::PartitionChangeRecord& change) {
  Partition partition;
  if (change.replicas().empty()) {
    partition.replicas = current.replicas;
  } else {
    AddBrokers(change.replicas(), partition.replicas);
  }
  if (change.replicas().empty() && change.directories().empty()) {
    partition.directories = current.directories;
  } else {
    partition.SetDirectories(DirectoriesIn(change.directories()));
  }
  SetState(change, partition);
  return partition;
}

Uuid Partition::DirectoryOf(BrokerId replica) const {
  const uint64_t place = directories.empty() ? 0 : PlaceOf(replica, replicas);
  return place == 0 ? Uuid() : directories[place - 1];
}

void Partition::SetDirectories(std::vector<Uuid> ids) {
  directories = std::move(ids);
  if (std::all_of(directories.begin(), directories.end(),
                  [](const Uuid& id) { return id.is_zero(); })) {
    directories.clear();
  }
}

v1::PartitionRecord Partition::ToRecord(const Uuid& topic_id, int32_t index) const {
  v1::PartitionRecord record;
  ToRecord(topic_id, index, record);
  return record;
}

void Partition::ToRecord(const Uuid& topic_id, int32_t index, v1::PartitionRecord& record) const {
  record.Clear();
  record.mutable_topic_id()->assign(topic_id.bytes());
  record.set_partition_index(index);
  const auto fill = [](const BrokerList& list, auto* ids) {
    for (const BrokerId id : list) {
      ids->Add(id.value());
    }
  };
  fill(replicas, record.mutable_replicas());
  fill(isr, record.mutable_isr());
  record.set_leader(leader.value());
  record.set_leader_epoch(leader_epoch);
  record.set_partition_epoch(partition_epoch);
  record.set_leader_recovery_state(leader_recovery_state);
  fill(adding, record.mutable_adding_replicas());
  fill(removing, record.mutable_removing_replicas());
  fill(elr, record.mutable_eligible_leader_replicas());
  if (last_known_leader != kNoLeader) {
    record.add_last_known_elr(last_known_leader.value());
  }
  for (const Uuid& directory : directories) {
    record.add_directories(directory.is_zero() ? std::string() : directory.ToBytes());
  }
}

std::string EncodeRow(const Partition& partition) {
  const BrokerList& replicas = partition.replicas;
  KVORUM_CHECK(replicas.size() <= kMaxReplicas, "{} replicas", replicas.size());
  RowWriter row;
  row.Put(replicas.size());
  for (const BrokerId id : replicas) {
    row.Put(static_cast<uint32_t>(id.value()));
  }
  row.Put(MaskOf(partition.isr, replicas));
  row.Put(PlaceOf(partition.leader, replicas));
  row.Put(static_cast<uint32_t>(partition.leader_epoch));
  row.Put(static_cast<uint32_t>(partition.partition_epoch));
  const bool is_recovering =
      partition.leader_recovery_state == v1::LEADER_RECOVERY_STATE_RECOVERING;
  const bool has_more = !partition.elr.empty() || partition.is_reassigning() ||
                        partition.last_known_leader != kNoLeader;
  row.Put((is_recovering ? kIsRecovering : 0u) | (has_more ? kHasMore : 0u));
  if (has_more) {
    row.Put(MaskOf(partition.elr, replicas));
    row.Put(MaskOf(partition.adding, replicas));
    row.Put(MaskOf(partition.removing, replicas));
    row.Put(PlaceOf(partition.last_known_leader, replicas));
  }
  return row.Finish();
}

std::string EncodeRow(const Partition& partition, DirectoryTable& table) {
  if (partition.directories.empty()) {
    return EncodeRow(partition);
  }
  RowWriter numbers;
  for (const Uuid& directory : partition.directories) {
    if (!directory.is_zero() && !table.numbers.Contains(directory)) {
      const auto number = static_cast<uint32_t>(table.ids.size() + 1);
      table.ids.Insert(number, directory);
      table.numbers.Insert(directory, number);
    }
    numbers.Put(directory.is_zero() ? 0 : *table.numbers.Find(directory));
  }
  return EncodeRow(partition) + numbers.Finish();
}

Partition DecodeRow(std::string_view row, const DirectoryIds& directory_ids) {
  Partition partition;
  BrokerList& replicas = partition.replicas;
  for (uint64_t left = TakeVarint(row); left > 0; --left) {
    replicas.push_back(BrokerId{static_cast<int32_t>(TakeVarint(row))});
  }
  TakeMembers(replicas, row, partition.isr);
  partition.leader = TakeReplica(replicas, row);
  partition.leader_epoch = static_cast<int32_t>(TakeVarint(row));
  partition.partition_epoch = static_cast<int32_t>(TakeVarint(row));
  const uint64_t flags = TakeVarint(row);
  partition.leader_recovery_state = (flags & kIsRecovering) != 0
                                        ? v1::LEADER_RECOVERY_STATE_RECOVERING
                                        : v1::LEADER_RECOVERY_STATE_RECOVERED;
  if ((flags & kHasMore) != 0) {
    TakeMembers(replicas, row, partition.elr);
    TakeMembers(replicas, row, partition.adding);
    TakeMembers(replicas, row, partition.removing);
    partition.last_known_leader = TakeReplica(replicas, row);
  }
  partition.directories.resize(row.empty() ? 0 : replicas.size());
  for (Uuid& directory : partition.directories) {
    if (const auto number = static_cast<uint32_t>(TakeVarint(row)); number != 0) {
      const Uuid* id = directory_ids.Find(number);
      KVORUM_CHECK(id != nullptr, "a row names the unknown directory {}", number);
      directory = *id;
    }
  }
  return partition;
}

BrokerId LastLeaderOf(const Partition& partition) {
  if (partition.leader != kNoLeader) {
    return partition.leader;
  }
  return partition.isr.empty() ? partition.last_known_leader : partition.isr.front();
}

}  // namespace kvorum
