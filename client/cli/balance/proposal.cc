#include "client/cli/balance/proposal.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <climits>
#include <nlohmann/json.hpp>
#include <tuple>

#include "client/cli/balance/balancer.h"

namespace kvorum::client::cli {
namespace {

BrokerShare ShareOf(const v1::BrokerInfo& broker) {
  const std::string state(BrokerStateText(broker));
  return {.part = state == "active" ? BrokerShare::Part::kBalanced : BrokerShare::Part::kResting,
          .state = state,
          .rack = broker.rack(),
          .topics = {broker.topics().begin(), broker.topics().end()}};
}

// Returns the placement of a partition, using the target replicas if it is being reassigned. A
// partition without a leader cannot move, because there is no source to copy from.
PlacedPartition PlacementOf(const v1::PartitionDescription& item) {
  const v1::PartitionInfo& info = item.partition();
  PlacedPartition placed{.topic = item.topic_name(), .index = info.partition_index()};
  placed.replicas.assign(info.replicas().begin(), info.replicas().end());
  for (const int32_t id : info.removing_replicas()) {
    std::erase(placed.replicas, id);
  }
  placed.is_movable =
      info.leader() >= 0 && info.adding_replicas().empty() && info.removing_replicas().empty();
  return placed;
}

Result<ReplicaLayout> ReadLayout(const CommandContext& context, const ProposalArgs& args) {
  v1::DescribePartitionsRequest request;
  if (!args.topic.empty()) {
    request.mutable_topic()->set_name(args.topic);
  }
  const auto partitions = ListPartitions(context, request, INT_MAX);
  if (!partitions.ok()) {
    return partitions.error();
  }
  const auto brokers = ListBrokers(context, INT_MAX);
  if (!brokers.ok()) {
    return brokers.error();
  }
  ReplicaLayout layout;
  // The controller assigns the partitions of ephemeral nodes. Unassigned ones have the highest id.
  std::set<int32_t> ephemeral = {INT32_MAX};
  for (const v1::BrokerInfo& broker : brokers->brokers()) {
    if (broker.ephemeral()) {
      ephemeral.insert(broker.broker_id());
    } else {
      layout.brokers[broker.broker_id()] = ShareOf(broker);
    }
  }
  for (const v1::PartitionDescription& item : partitions->partitions()) {
    if (PlacedPartition placed = PlacementOf(item);
        !placed.replicas.empty() && !ephemeral.contains(placed.replicas.front())) {
      layout.Add(std::move(placed));
    }
  }
  std::sort(layout.partitions.begin(), layout.partitions.end(), [](const auto& a, const auto& b) {
    return std::tie(a.topic, a.index) < std::tie(b.topic, b.index);
  });
  for (const int32_t id : args.without) {
    if (!layout.brokers.contains(id)) {
      return LocalError(grpc::StatusCode::NOT_FOUND,
                        fmt::format("--without: there is no broker {}", id));
    }
    layout.brokers[id].part = BrokerShare::Part::kEmptied;
    layout.brokers[id].state = "to be emptied";
  }
  return layout;
}

// Returns a note for each goal that the proposal misses, with the reason.
std::vector<std::string> FindShortfalls(const ReplicaLayout& after, int max_partitions) {
  int changed = 0;
  int fixed = 0;
  for (const PlacedPartition& partition : after.partitions) {
    changed += int{!partition.reasons.empty()};
    fixed += int{!partition.is_movable};
  }
  std::vector<std::string> notes;
  const bool is_cut = changed == max_partitions;
  if (is_cut) {
    notes.emplace_back(
        "the proposal was limited by --max-partitions; propose again after these moves finish");
  }
  if (fixed > 0) {
    notes.push_back(
        fmt::format("{} partitions were skipped because they are moving or have no leader", fixed));
  }
  const bool is_free = !is_cut && fixed == 0;
  int least = INT_MAX;
  int most = 0;
  bool names_rack = false;
  for (const auto& [id, broker] : after.brokers) {
    if (broker.part == BrokerShare::Part::kBalanced) {
      least = std::min(least, broker.replicas);
      most = std::max(most, broker.replicas);
      names_rack = names_rack || !broker.rack.empty();
    } else if (broker.part == BrokerShare::Part::kResting) {
      notes.push_back(fmt::format(
          "broker {0} is {1} and keeps its replicas; --without {0} empties it", id, broker.state));
    } else if (broker.replicas > 0) {
      notes.push_back(
          fmt::format("broker {} still has {} replicas{}", id, broker.replicas,
                      is_free ? ": too few other brokers in suitable racks are active" : ""));
    }
  }
  if (names_rack && !after.HasRacks()) {
    notes.emplace_back("racks are ignored because some active brokers have no rack");
  }
  if (is_free && most - least > 1) {
    notes.emplace_back(
        "the replica counts stay uneven because spreading each partition over the racks has "
        "priority");
  }
  return notes;
}

void PrintProposalJson(const ReplicaLayout& before, const ReplicaLayout& after, std::ostream& out) {
  auto partitions = nlohmann::json::array();
  for (size_t i = 0; i < after.partitions.size(); ++i) {
    if (const PlacedPartition& next = after.partitions[i];
        next.replicas != before.partitions[i].replicas) {
      partitions.push_back({{"topic", next.topic},
                            {"partition", next.index},
                            {"replicas", next.replicas},
                            {"replicas_before", before.partitions[i].replicas},
                            {"why", next.reasons}});
    }
  }
  auto brokers = nlohmann::json::array();
  for (const auto& [id, next] : after.brokers) {
    const BrokerShare& now = before.brokers.at(id);
    brokers.push_back({{"broker_id", id},
                       {"rack", now.rack},
                       {"state", now.state},
                       {"replicas_before", now.replicas},
                       {"replicas", next.replicas},
                       {"preferred_leaders_before", now.leaders},
                       {"preferred_leaders", next.leaders}});
  }
  const nlohmann::json json = {{"version", 1}, {"partitions", partitions}, {"brokers", brokers}};
  out << json.dump(2, ' ', /*ensure_ascii=*/true) << "\n";
}

void PrintProposal(const ReplicaLayout& before, const ReplicaLayout& after, std::ostream& out) {
  Table moves({"MOVE", "FROM", "WHY"});
  int changed = 0;
  int copies = 0;
  for (size_t i = 0; i < after.partitions.size(); ++i) {
    const std::vector<int32_t>& now = before.partitions[i].replicas;
    const PlacedPartition& next = after.partitions[i];
    if (next.replicas == now) {
      continue;
    }
    ++changed;
    for (const int32_t id : next.replicas) {
      copies += int{std::count(now.begin(), now.end(), id) == 0};
    }
    moves.Add({fmt::format("{}:{}={}", next.topic, next.index, fmt::join(next.replicas, ",")),
               fmt::format("{}", fmt::join(now, ",")),
               fmt::format("{}", fmt::join(next.reasons, "; "))});
  }
  Table brokers({">BROKER", "RACK", "STATE", ">REPLICAS", ">THEN", ">PREFERRED-LEADERS", ">THEN"});
  for (const auto& [id, next] : after.brokers) {
    const BrokerShare& now = before.brokers.at(id);
    brokers.Add({CountText(id), now.rack.empty() ? "-" : now.rack, now.state,
                 CountText(now.replicas), CountText(next.replicas), CountText(now.leaders),
                 CountText(next.leaders)});
  }
  brokers.Print(out);
  out << "\n";
  if (changed == 0) {
    out << "nothing to move\n";
    return;
  }
  moves.Print(out);
  out << fmt::format(
      "\n{} of {} partitions would change, and {} replicas be copied. To do it, save this with\n"
      "'-o json > moves.json' and run 'kvorumctl partition reassign --file moves.json'\n",
      changed, after.partitions.size(), copies);
}

}  // namespace

ExitCode ProposeMoves(const CommandContext& context, const ProposalArgs& args) {
  const Result<ReplicaLayout> before = ReadLayout(context, args);
  if (!before.ok()) {
    return context.Fail(before.error());
  }
  const ReplicaLayout after = Balance(*before, args.max_partitions);
  (context.json() ? PrintProposalJson : PrintProposal)(*before, after, context.out);
  for (const std::string& note : FindShortfalls(after, args.max_partitions)) {
    context.err << Format("note: {}\n", note);
  }
  return ExitCode::kOk;
}

}  // namespace kvorum::client::cli
