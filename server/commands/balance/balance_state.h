#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "kvorum/v1/record.pb.h"
#include "server/metadata/metadata_image.h"

// Helpers for reading and writing the BalanceRecord.
namespace kvorum {

using BalanceMove = v1::BalanceRecord::Move;

// Returns the stored state, which is paused if it is from another generation of the cluster.
v1::BalanceRecord CurrentBalance(const MetadataImage& image, uint64_t generation);

// Appends the record for `state` to `records`, unless it is already stored.
void StoreBalance(const MetadataImage& image, uint64_t generation, v1::BalanceRecord state,
                  std::vector<v1::MetadataRecord>& records);

// Returns the settings of `state` with all fields present.
v1::BalanceSettings SettingsOf(const v1::BalanceRecord& state);

// Returns true if there is a removal, a replication factor, a rebalance or a move.
bool HasBalanceGoals(const v1::BalanceRecord& state);

// Returns the throttle rate of the moves, or the setting if none copies. A broker has only one
// rate, so the lowest applies.
int64_t CopyRateOf(const v1::BalanceRecord& state);

inline bool IsPending(const v1::BalanceOutcome& outcome) {
  return outcome.result() == v1::BalanceOutcome::RESULT_PENDING;
}
// Returns true if an operator has requested this very move.
inline bool IsManual(const BalanceMove& move) { return move.requested_rate() != 0; }

BrokerList ToBrokers(const google::protobuf::RepeatedField<int32_t>& ids);
void SetBrokers(const BrokerList& brokers, google::protobuf::RepeatedField<int32_t>& ids);

// Returns the zero id if `bytes` is not an id.
inline Uuid ToTopicId(std::string_view bytes) { return Uuid::FromBytes(bytes).value_or(Uuid()); }
inline PartitionKey KeyOf(const BalanceMove& move) {
  return {ToTopicId(move.topic_id()), move.partition_index()};
}
// Returns the brokers that receive a copy.
inline BrokerList AddedBy(const BalanceMove& move) {
  return Without(ToBrokers(move.target()), ToBrokers(move.replicas()));
}

// Returns the partition if `move` is running or has not started. Returns nullopt if the move has
// ended, was replaced by another reassignment, or its topic was deleted.
std::optional<Partition> FindMovingPartition(const MetadataImage& image, const BalanceMove& move);

}  // namespace kvorum
