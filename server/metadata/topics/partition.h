#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "kvorum/v1/record.pb.h"
#include "server/base/ids.h"
#include "server/base/persistent_map.h"
#include "server/base/uuid.h"

namespace kvorum {

inline constexpr BrokerId kNoLeader{-1};

// Of one partition, those that a reassignment adds and removes included: sets of them are one
// machine word.
inline constexpr size_t kMaxReplicas = 64;

// Up to four without an allocation: the replicas of nearly every partition.
using BrokerList = absl::InlinedVector<BrokerId, 4>;

inline bool Contains(const BrokerList& list, BrokerId id) {
  return std::find(list.begin(), list.end(), id) != list.end();
}

// The members of `list` that `keep` says yes to, in order.
template <typename Predicate>
BrokerList Filter(const BrokerList& list, Predicate keep) {
  BrokerList kept;
  for (const BrokerId id : list) {
    if (keep(id)) {
      kept.push_back(id);
    }
  }
  return kept;
}

// `list` without the members of `others`.
inline BrokerList Without(const BrokerList& list, const BrokerList& others) {
  return Filter(list, [&others](BrokerId id) { return !Contains(others, id); });
}

// One partition. Plain value; lists other than `replicas` are parts of it, in its order.
struct Partition {
  BrokerList replicas;  // preferred leader first
  BrokerList isr;       // in-sync replicas
  BrokerList elr;       // out of sync, but with everything acknowledged (KIP-966)
  // A reassignment under way: who was not there before it, and who goes when it is done. On both
  // lists are those that it added and does not want any more, since its target was changed.
  BrokerList adding;
  BrokerList removing;
  BrokerId leader = kNoLeader;             // of the in-sync replicas
  BrokerId last_known_leader = kNoLeader;  // while nobody leads: who led last, if known
  int32_t leader_epoch = 0;
  int32_t partition_epoch = 0;
  v1::LeaderRecoveryState leader_recovery_state = v1::LEADER_RECOVERY_STATE_RECOVERED;
  // The log directory of each replica, in the order of `replicas`. It is empty if DirectoryOf is
  // zero for all of them.
  std::vector<Uuid> directories;

  bool is_reassigning() const { return !adding.empty() || !removing.empty(); }
  // How many replicas it has when no reassignment is under way, or had before it (Kafka's
  // replication factor).
  size_t replication_factor() const { return replicas.size() - adding.size(); }
  // Returns the zero id if the replica is not assigned yet or is in its broker's only directory.
  Uuid DirectoryOf(BrokerId replica) const;
  // Sets `directories` to one id for each replica, or to none if all are zero.
  void SetDirectories(std::vector<Uuid> ids);

  // The record that creates this partition as it is.
  v1::PartitionRecord ToRecord(const Uuid& topic_id, int32_t index) const;
  // The same in the memory that `record` has already.
  void ToRecord(const Uuid& topic_id, int32_t index, v1::PartitionRecord& record) const;

  friend bool operator==(const Partition&, const Partition&) = default;
};

// The partition that `record` creates, and the one that `change` makes of `current`.
Partition ToPartition(const v1::PartitionRecord& record);
Partition Changed(const Partition& current, const v1::PartitionChangeRecord& change);

// Returns a description of the invariant that `partition` violates, or an empty string.
std::string_view PartitionFault(const Partition& partition);

// The log directories by the numbers that rows hold. Numbers are never reused, so a copy stays
// valid for the rows that existed when it was taken.
using DirectoryIds = PersistentMap<uint32_t, Uuid>;

// Numbers the log directories from 1, in the order in which an image first stores them. Equal
// images can have different numbers, so the numbers are neither hashed nor written anywhere.
struct DirectoryTable {
  DirectoryIds ids;
  PersistentMap<Uuid, uint32_t> numbers;
};

// A partition in a dozen bytes: the lists are masks over the replicas. Equal partitions have equal
// rows, so that a row is also what the state hash is made of.
std::string EncodeRow(const Partition& partition);
// The row above omits the directories. This one appends their numbers, and adds new ones to
// `table`.
std::string EncodeRow(const Partition& partition, DirectoryTable& table);
Partition DecodeRow(std::string_view row, const DirectoryIds& directory_ids = {});

// True if the partition of `row` has a replica on `broker`, without decoding the rest. Inline,
// since all partitions of the broker's topics are asked when it fails.
inline bool RowHasReplica(std::string_view row, BrokerId broker) {
  const auto wanted = static_cast<uint32_t>(broker.value());
  const auto* at = reinterpret_cast<const uint8_t*>(row.data());
  for (uint32_t left = *at++; left > 0; --left) {  // one byte: kMaxReplicas
    uint32_t id = 0;
    for (uint32_t shift = 0;; shift += 7) {
      const uint32_t byte = *at++;
      id |= (byte & 0x7f) << shift;
      if (byte < 0x80) {
        break;
      }
    }
    if (id == wanted) {
      return true;
    }
  }
  return false;
}

// Returns the current or most recent leader, or kNoLeader if it is unknown.
BrokerId LastLeaderOf(const Partition& partition);

}  // namespace kvorum
