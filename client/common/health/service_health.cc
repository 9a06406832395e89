#include "client/common/health/service_health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <string>

#include "client/common/health/data_plane_health.h"
#include "client/common/health/findings.h"

namespace kvorum::health {
namespace {

using ServiceStatus = v1::DataPlaneStatus::Service;

// Returns "Partition 7 of topic carts is" or "Partitions 7, 8 and 30 more of topic carts are".
std::string PartitionsAre(const ServiceStatus& service, const ServiceStatus::Partitions& some) {
  const int omitted = some.count() - some.indexes_size();
  return fmt::format("Partition{} {}{} of topic {} {}", some.count() == 1 ? "" : "s",
                     fmt::join(some.indexes(), ", "),
                     omitted == 0 ? "" : fmt::format(" and {} more", omitted), service.topic(),
                     some.count() == 1 ? "is" : "are");
}

std::string ReleaseCommand(const ServiceStatus& service, const ServiceStatus::Partitions& some) {
  return fmt::format("`kvorumctl partition release {} {}`", service.topic(),
                     fmt::join(some.indexes(), ","));
}

void AddUnassignedProblem(const ServiceStatus& service, v1::HealthReport& report) {
  if (service.node_count() == 0) {
    AddProblem(Kind::kPartitionsOffline, Severity::kCritical,
               fmt::format("No node serves topic {}.", service.topic()),
               "Start a node of its service, or delete the topic.", report);
  } else {
    AddProblem(Kind::kPartitionsOffline, Severity::kCritical,
               PartitionsAre(service, service.unassigned()) + " without a node.",
               fmt::format("Run `kvorumctl topic get {}`, and check the logs of its nodes.",
                           service.topic()),
               report);
  }
}

void AddProblemsOfService(const ServiceStatus& service, v1::HealthReport& report) {
  if (service.has_parked_by_controller()) {
    AddProblem(Kind::kPartitionsParked, Severity::kCritical,
               PartitionsAre(service, service.parked_by_controller()) +
                   " parked, because nodes crash when they load or serve the data.",
               fmt::format("Repair the data or the service, and run {}. Otherwise the controller "
                           "tries again within 10 minutes.",
                           ReleaseCommand(service, service.parked_by_controller())),
               report);
  }
  if (service.has_unassigned()) {
    AddUnassignedProblem(service, report);
  }
  if (service.has_parked_by_operator()) {
    AddProblem(Kind::kPartitionsParked, Severity::kWarning,
               PartitionsAre(service, service.parked_by_operator()) + " parked by an operator.",
               fmt::format("Run {} to resume the service.",
                           ReleaseCommand(service, service.parked_by_operator())),
               report);
  }
  if (!service.probation_nodes().empty()) {
    AddProblem(Kind::kNodesCrashing, Severity::kWarning,
               fmt::format("After repeated crashes, these nodes of topic {} are on probation: {}.",
                           service.topic(), fmt::join(service.probation_nodes(), ", ")),
               "Check their logs and their exit codes. Other nodes get the partitions meanwhile.",
               report);
  }
  if (!service.wildcard_nodes().empty()) {
    AddProblem(Kind::kNodesWildcardAddress, Severity::kWarning,
               fmt::format("These nodes of topic {} give routers a wildcard address: {}.",
                           service.topic(), fmt::join(service.wildcard_nodes(), ", ")),
               "Restart each with an address that its callers can reach, such as the pod's IP.",
               report);
  }
}

void AddPlacementProblems(const ServiceStatus& service, v1::HealthReport& report) {
  if (service.has_oversized()) {
    AddProblem(Kind::kPartitionsOversized, Severity::kWarning,
               PartitionsAre(service, service.oversized()) +
                   " busier than a whole node's share, so no move can level the load.",
               "Find the busiest keys in the service, and cache them or split them into several "
               "keys. Otherwise run a node with a higher capacity.",
               report);
  }
  if (service.awaits_move_budget()) {
    AddProblem(
        Kind::kLevellingWaits, Severity::kWarning,
        fmt::format("The load of topic {} is uneven, and levelling waits for its budget of moves.",
                    service.topic()),
        "Wait, or raise the topic's config levelling.moves.per.hour.", report);
  }
  if (service.has_without_standby()) {
    AddProblem(Kind::kPartitionsWithoutStandby, Severity::kWarning,
               PartitionsAre(service, service.without_standby()) +
                   " still without a prepared standby after five minutes.",
               fmt::format("Run `kvorumctl topic get {}`. Run at least two nodes whose library "
                           "supports standbys, and check their logs for failed preparations.",
                           service.topic()),
               report);
  }
}

void AddUnservedProblem(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  const auto& first = status.unserved_partitions(0);
  AddProblem(
      Kind::kPartitionsUnserved, Severity::kCritical,
      fmt::format(
          "{} not served. Partition {} of topic {} is in the state \"{}\" on {}, and has not been "
          "open for {} s.",
          ShareText(status.unserved_partition_count(), status.partition_count(), "partition"),
          first.partition_index(), first.topic(), OwnerStateText(first.state()), first.node_name(),
          first.duration_ms() / 1'000),
      first.state() == v1::PartitionOwner::STATE_OVER_LIMIT
          ? "Add nodes, because this one has the maximum number of claims."
          : fmt::format("Run `kvorumctl topic get {}`, and check the log of the partition's owner.",
                        first.topic()),
      report);
}

}  // namespace

void AddServiceProblems(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  for (const ServiceStatus& service : status.services()) {
    AddProblemsOfService(service, report);
    AddPlacementProblems(service, report);
  }
  if (!status.unserved_partitions().empty()) {
    AddUnservedProblem(status, report);
  }
  if (!status.declined_partitions().empty()) {
    const auto& first = status.declined_partitions(0);
    AddProblem(Kind::kPartitionsDeclined, Severity::kWarning,
               fmt::format("Node {} failed to open these partitions of topic {}: {}.",
                           first.node_name().empty() ? std::to_string(first.broker_id())
                                                     : first.node_name(),
                           first.topic(), fmt::join(first.partition_indexes(), ", ")),
               "Check that node's log. The controller tries other nodes meanwhile.", report);
  }
}

}  // namespace kvorum::health
