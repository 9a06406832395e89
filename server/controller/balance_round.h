#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "kvorum/v1/balance.pb.h"
#include "server/base/persistent_map.h"
#include "server/base/time.h"
#include "server/metadata/balance/balance_step.h"
#include "server/metadata/balance/size_reports.h"

namespace kvorum::controller {

inline constexpr int kMaxMovesPerBroker = 2;  // as the source, and separately as the destination
inline constexpr int kMaxBalanceMoves = 200;
inline constexpr Duration kMoveStallTimeout = std::chrono::minutes(10);
inline constexpr Duration kStalledMoveBackoff = std::chrono::minutes(30);

// The state that one round of planning passes to the next. It is lost at a failover.
struct BalanceMemory {
  struct Progress {
    int64_t bytes = -1;  // of the partition
    int64_t least_remaining = INT64_MAX;
    TimePoint improved;
    TimePoint seen;
  };
  struct Skip {
    TimePoint until;
    std::string reason;
    bool is_stall = false;
  };
  std::map<BrokerId, TimePoint> last_alive;
  std::map<PartitionKey, Progress> progress;  // of running and recent moves
  PersistentMap<PartitionKey, Skip> skipped;
  PersistentMap<PartitionKey, BrokerList> arrived;  // the replicas that this rebalance has moved
  int64_t bytes_at_first_move = 0;                  // of all partitions, when `arrived` was empty
};

// A snapshot of the active controller. Usable on any thread.
struct BalanceInput {
  std::shared_ptr<const MetadataImage> image;
  v1::BalanceRecord state;
  TimePoint now;
  SizeReports sizes;
  std::map<BrokerId, Duration> heartbeat_ages;
  BalanceMemory memory;
  bool wants_details = false;  // fills in the brokers and planned moves of the status
};

struct BalanceRound {
  BalanceDecisions decisions;
  v1::BalanceStatus status;
  BalanceMemory memory;
};

// Plans all remaining moves and selects those that can start now. It can visit every partition, so
// it must not run on the node loop.
BalanceRound PlanBalanceRound(const BalanceInput& input);

}  // namespace kvorum::controller
