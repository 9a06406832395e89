#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/common/balance/planner.h"
#include "server/controller/balance_round.h"

namespace kvorum::controller {

inline constexpr int kMaxStatusLines = 100;

// Adds `line` unless there are already kMaxStatusLines.
void AddStatusLine(google::protobuf::RepeatedPtrField<std::string>& lines, std::string line);

// Returns the brokers whose replicas healing replaces now. Updates `round.memory.last_alive`, and
// explains in `round.status` why healing waits.
std::set<BrokerId> FindLostBrokers(const BalanceInput& input, BalanceRound& round);

// The metadata and the sizes in the planner's form. It borrows the input's image.
struct BalanceView {
  // A partition with a reassignment, or with a stored move that has not started.
  struct Moving {
    BrokerId leader;
    BrokerList adding;  // those that are not in sync yet
    std::map<BrokerId, int64_t> copied;
  };

  balance::Cluster cluster;
  std::vector<BrokerId> brokers;            // by the planner's index
  std::vector<const Topic*> topics;         // likewise
  std::map<Uuid, int32_t> first_partition;  // the planner's index of each topic's partition 0
  std::vector<BrokerId> leaders;            // by partition
  std::map<int32_t, Moving> moving;         // by partition
  std::map<int32_t, std::string> held;      // by partition: why it must not move
  std::vector<balance::Load> loads;         // by broker, before the running moves

  BalanceView(const BalanceInput& input, const BalanceMemory& memory,
              const std::set<BrokerId>& lost);

  // Returns -1 if the partition does not exist.
  int32_t IndexOf(const PartitionKey& key) const;
  PartitionKey KeyAt(int32_t index) const;
  const std::string& TopicNameAt(int32_t index) const;
  BrokerList ToIds(const balance::Replicas& replicas) const;
  // Returns the bytes that a moving partition has yet to copy to `broker`.
  int64_t Remaining(int32_t index, BrokerId broker) const;

 private:
  void AddBrokers(const BalanceInput& input, const std::set<BrokerId>& lost);
  void AddPartitions(const BalanceInput& input);
  void AddPartition(const Partition& partition, const BalanceMove* move,
                    balance::Partition planned);
  void AddSizes(const BalanceInput& input, const BalanceMemory& memory);
  void Hold(int32_t index, std::string reason);
  balance::Replicas ToIndexes(const BrokerList& ids) const;
};

}  // namespace kvorum::controller
