#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/common/balance/planner.h"
#include "kvorum/v1/balance.pb.h"
#include "server/base/persistent_map.h"
#include "server/base/time.h"
#include "server/commands/balance/balance_step.h"
#include "server/commands/balance/size_reports.h"
#include "server/controller/balance/write_meter.h"

namespace kvorum::controller {

// The state that one round of planning passes to the next. It is lost at a failover. Copies are
// cheap.
struct BalanceMemory {
  struct Progress {
    int64_t bytes = -1;             // of the partition
    int64_t copied = 0;             // by all destinations
    int64_t least_lag = INT64_MAX;  // in offsets
    TimePoint improved;
    TimePoint available;  // when all destinations were last active
    TimePoint seen;

    static Progress StartedAt(TimePoint now, int64_t size = -1) {
      return {.bytes = size, .improved = now, .available = now, .seen = now};
    }
  };
  struct Skip {
    TimePoint until;
    std::string reason;
    bool is_stall = false;
  };
  // A partition follows the plan as long as its replicas are `current` or `next`.
  struct Route {
    BrokerList current;
    BrokerList next;
    BrokerList last;
  };
  struct Plan {
    std::map<PartitionKey, Route> routes;
    bool copies = false;  // otherwise it only changes leaders
  };
  // An operation follows one plan to its end, so it copies what a dry run has shown. It then plans
  // again, and ends if that plan is empty.
  struct Operation {
    std::string premises;              // the goals and brokers for which this is valid
    std::shared_ptr<const Plan> plan;  // null if the next round searches for one
    // A replica moves once, and leaders are spread once after the copies. The operation therefore
    // ends even if sizes and rates keep changing.
    PersistentMap<PartitionKey, BrokerList> arrived;
    balance::LeaderWork leader_work = balance::LeaderWork::kSpreadIfUneven;
  };
  using Meters = std::map<Uuid, std::vector<WriteMeter>>;  // by topic and partition

  std::map<BrokerId, TimePoint> last_alive;
  std::map<BrokerId, TimePoint> fenced_since;      // as far as the rounds have seen
  std::map<BrokerId, TimePoint> last_departure;    // of a replica whose files may still exist
  PersistentMap<PartitionKey, Progress> progress;  // of running and recent moves
  PersistentMap<PartitionKey, Skip> skipped;
  Operation operation;
  std::shared_ptr<const Meters> meters;  // can be null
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
