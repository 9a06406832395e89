#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/common/balance/planner.h"
#include "server/controller/balance/balance_round.h"

namespace kvorum::controller {

// The metadata and the sizes in the planner's form. It borrows the input's image.
struct BalanceView {
  // A partition with a reassignment, or with a stored move that has not started.
  struct Moving {
    BrokerId leader;
    BrokerList adding;  // those that are not in sync yet
    BrokerList removing;
    int followers = 0;  // in sync
    std::map<BrokerId, int64_t> copied = {};
    std::map<BrokerId, int32_t> volumes = {};  // that receive the copies, if reported
    std::map<BrokerId, int64_t> end_offsets = {};
  };

  balance::Cluster cluster;
  std::vector<BrokerId> brokers;            // by the planner's index
  std::vector<const Topic*> topics;         // likewise
  std::map<Uuid, int32_t> first_partition;  // the planner's index of each topic's partition 0
  std::vector<BrokerId> leaders;            // by partition
  std::map<int32_t, Moving> moving;         // by partition
  std::map<int32_t, std::string> held;      // by partition: why it must not move
  std::vector<balance::Load> loads;         // by broker, before the running moves
  std::map<BrokerId, int64_t>
      incoming;                 // the bytes of running and recent moves that a report lacks
  std::set<BrokerId> deleting;  // over the disk limit, perhaps only by replicas that have left
  double disk_limit = 0;        // a fraction
  bool awaits_rates = false;

  // Updates the write meters in `memory`, and resets its operation if the premises have changed.
  BalanceView(const BalanceInput& input, const std::set<BrokerId>& lost, BalanceMemory& memory);

  // Returns -1 if the partition does not exist.
  int32_t IndexOf(const PartitionKey& key) const;
  PartitionKey KeyAt(int32_t index) const;
  const std::string& TopicNameAt(int32_t index) const;
  BrokerList ToIds(const balance::Replicas& replicas) const;
  // Returns the bytes that a moving partition has yet to copy to `broker`.
  int64_t Remaining(int32_t index, BrokerId broker) const;

 private:
  void AddBrokers(const BalanceInput& input, const std::set<BrokerId>& lost,
                  const BalanceMemory& memory);
  void AddPartitions(const BalanceInput& input);
  void AddEligibleBrokers(const MetadataImage& image);
  void AddPartition(const Partition& partition, const BalanceMove* move,
                    balance::Partition planned);
  void AddSizes(const BalanceInput& input, const BalanceMemory& memory);
  void AddRooms(const BalanceInput& input, const BalanceMemory& memory);
  void AddFullDisks(const BrokerSizes& sizes, int32_t broker);
  void AddRates(const BalanceInput& input, BalanceMemory& memory);
  std::string Premises(const v1::BalanceRecord& state) const;
  void AddOperation(const BalanceMemory::Operation& operation);
  // Calls `visit` with the partition's index, the size and the topic's entry of each reported log.
  template <typename Visitor>
  void VisitLogs(const BrokerSizes& sizes, const Visitor& visit) const;
  void Hold(int32_t index, std::string reason);
  balance::Replicas ToIndexes(const BrokerList& ids) const;
};

}  // namespace kvorum::controller
