#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/commands/partitions/partition_change.h"
#include "server/shards/move_budget.h"
#include "server/shards/node_reports.h"
#include "server/shards/owner_move.h"

namespace kvorum::shards {

class FailureRules;

// The partitions of one topic that each broker has recently failed to open.
using DeclinedPartitions = std::map<BrokerId, std::set<int32_t>>;

// The inputs of levelling by load.
struct LoadHints {
  std::vector<double> rates;      // by partition, per second
  std::vector<double> variances;  // of the short-term rates around those
  MoveBudget budget;
  double confidence = 1;  // in the rates; below 1 while they rest on few reports
};

// The leader's soft state that affects the assignment of one topic.
struct AssignmentHints {
  DeclinedPartitions declined;
  NodeReports reports = NodeReports();
  bool delays_levelling = false;   // only partitions that cannot stay are moved
  bool awaits_more_nodes = false;  // a topic that has no owners waits while nodes are starting
  const FailureRules* failures = nullptr;  // if it is null, no node has ever failed
  TimePoint now{};
  std::map<int32_t, BrokerId> chosen = {};  // the partitions that an operator has moved, and where
  std::set<BrokerId> recalled = {};  // these nodes keep their claims, because they have not crashed
  std::set<BrokerId> expired = {};   // the nodes whose leases have just expired
  std::optional<LoadHints> load = std::nullopt;  // without it, all partitions weigh the same
};

struct Assignment {
  std::vector<v1::MetadataRecord> records;  // they fit into one batch
  std::vector<OwnerMove> moves;
  HeldBackPartitions held_back;
  TimePoint valid_until = kNever;    // when a probation, a parking or the wait for nodes ends
  bool awaits_openings = false;      // a node gets its first partition once another has two open
  std::optional<MoveBudget> budget;  // what remains of the one in the hints
  bool awaits_budget = false;        // that was too small for the moves that would pay
  std::vector<int32_t> oversized;    // the partitions that weigh more than a node's share
  std::vector<std::pair<int32_t, std::optional<BrokerEpoch>>> standby_changes;
};

// Returns the changes that spread an exclusive topic over the nodes that serve it, in proportion to
// their capacities and with few moves (metadata rules X3, X6, X7, X9 to X14 and X16).
Assignment AssignOwners(const Topic& topic, const ActiveBrokers& active,
                        const AssignmentHints& hints = {});

// Returns the records of such an assignment for a command, which has none of the soft state.
std::vector<v1::MetadataRecord> AssignWithoutHints(const Topic& topic, const ActiveBrokers& active);

}  // namespace kvorum::shards
