#include "client/common/health/data_plane_health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>

#include "client/common/health/findings.h"
#include "client/common/health/service_health.h"
#include "client/common/health/tenant_health.h"

namespace kvorum::health {
namespace {

// Returns "Broker 3 is" or "Brokers 3 and 4 are".
std::string BrokersAre(const google::protobuf::RepeatedField<int32_t>& ids) {
  return fmt::format("Broker{} {} {}", ids.size() == 1 ? "" : "s",
                     ListText({ids.begin(), ids.end()}), ids.size() == 1 ? "is" : "are");
}

void AddHoldProblem(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  if (status.kafka_listener_held()) {
    AddProblem(Kind::kAwaitsResume, Severity::kCritical,
               "The cluster was restored or recovered. Until it is resumed, the Kafka listener is "
               "closed, because running brokers would delete newer topics.",
               "Stop all brokers, copy their log directories, move each __cluster_metadata-0 "
               "aside, and run `kvorumctl cluster resume --brokers-stopped`.",
               report);
  } else if (status.awaits_resume()) {
    AddProblem(
        Kind::kAwaitsResume, Severity::kCritical,
        "The cluster was restored from a backup. Until it is resumed, brokers stay fenced "
        "and only super-users can write. Tenants do not serve.",
        "Start the brokers, review the ACLs and bindings, and run `kvorumctl cluster resume`.",
        report);
  } else if (status.unfencing_disabled()) {
    AddProblem(Kind::kUnfencingDisabled, Severity::kWarning,
               "broker.unfence.enable is false for all brokers, so a broker that restarts stays "
               "fenced.",
               "Run `kvorumctl cluster resume`, which deletes that config.", report);
  }
  if (status.lock_wait_ms() > 0) {
    AddProblem(Kind::kLocksWaiting, Severity::kWarning,
               fmt::format("No lock is granted for another {} s, because a holder from before the "
                           "restore or the recovery may still be running.",
                           (status.lock_wait_ms() + 999) / 1000),
               "Wait, or stop all such holders and run `kvorumctl cluster resume "
               "--lock-holders-stopped`.",
               report);
  }
}

void AddPartitionProblems(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  const auto share = [&](int64_t count) {
    return ShareText(count, status.partition_count(), "partition");
  };
  if (const int64_t count = status.offline_partition_count() - status.unassigned_partition_count();
      count > 0) {
    AddProblem(Kind::kPartitionsOffline, Severity::kCritical, share(count) + " offline.",
               status.awaits_resume()
                   ? "Resume the cluster."
                   : "Run `kvorumctl partition list --offline` and start the brokers that hold "
                     "the replicas. If the last leader has lost its disk, see `kvorumctl partition "
                     "elect --unclean`.",
               report);
  }
  if (status.awaits_resume()) {
    return;  // a restore empties every ISR
  }
  if (const int64_t count = status.under_min_isr_partition_count(); count > 0) {
    AddProblem(Kind::kPartitionsUnderMinIsr, Severity::kCritical,
               share(count) + " below min.insync.replicas.",
               "Run `kvorumctl partition list --at-min-isr` and start the missing brokers.",
               report);
  }
  if (const int64_t count = status.under_replicated_partition_count(); count > 0) {
    AddProblem(Kind::kPartitionsUnderReplicated, Severity::kWarning,
               share(count) + " under-replicated.",
               "Run `kvorumctl partition list --under-replicated` and check the brokers that are "
               "out of sync.",
               report);
  }
}

void AddLeaseProblem(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  if (!status.long_lease_brokers().empty()) {
    AddProblem(Kind::kLeasesTooLong, Severity::kWarning,
               BrokersAre(status.long_lease_brokers()) +
                   " renewing a lease that is longer than max-lease-ms.",
               "Restart each with a shorter lease. Until then, raise max-lease-ms before a restore "
               "or a recovery.",
               report);
  }
}

void AddStoreProblems(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  for (const v1::DataPlaneStatus::FillingNamespace& filling : status.filling_namespaces()) {
    std::string subject = "The store";
    if (filling.has_name()) {
      subject = filling.name().empty() ? "The default namespace" : "Namespace " + filling.name();
    }
    AddProblem(Kind::kStoreFilling, Severity::kWarning,
               fmt::format("{} has used {}% of its limit. At the limit, writes that add data fail.",
                           subject, filling.percent()),
               "Delete entries, or raise the limit with `kvorumctl entry limit`.", report);
  }
  for (const v1::DataPlaneStatus::FillingSession& filling : status.filling_sessions()) {
    AddProblem(Kind::kStoreFilling, Severity::kWarning,
               fmt::format("Session {} has used {}% of its limit. At the limit, it cannot create "
                           "ephemeral entries or take locks.",
                           filling.session_id(), filling.percent()),
               "Find its owner with `kvorumctl session list`, and spread the entries over more "
               "clients.",
               report);
  }
}

void AddMemoryProblem(const v1::DataPlaneStatus::Room& room, v1::HealthReport& report) {
  constexpr int64_t kWarningPercent = 75;
  const int64_t percent =
      room.memory_capacity() == 0 ? 0 : room.key_memory() * 100 / room.memory_capacity();
  if (percent >= kWarningPercent) {
    AddProblem(Kind::kMemoryFilling, Severity::kWarning,
               fmt::format("Keys use {}% of the memory that the smallest voter has for data, so "
                           "histories are short. From 90%, tenants cannot add keys.",
                           percent),
               "Find the largest tenants with `kvorumctl tenant list`. Delete keys, or give the "
               "controllers more memory.",
               report);
  }
}

void AddBrokerProblems(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  google::protobuf::RepeatedField<int32_t> refused;
  for (const v1::DataPlaneStatus::RefusedBroker& broker : status.refused_brokers()) {
    refused.Add(broker.broker_id());
  }
  if (!refused.empty()) {
    AddProblem(
        Kind::kBrokersRefused, Severity::kWarning,
        fmt::format("{} running but refused: {}.", BrokersAre(refused),
                    status.refused_brokers(0).reason()),
        "Follow the advice above. The log of the active controller has each broker's reason.",
        report);
  }
  if (status.kafka_listener_delay_ms() > 0) {
    AddProblem(Kind::kKafkaOverloaded, Severity::kWarning,
               fmt::format("The Kafka listener is overloaded, and requests wait up to {} ms.",
                           status.kafka_listener_delay_ms()),
               "Give the controllers more CPU. No broker is fenced for this delay.", report);
  }
  if (!status.stalled_brokers().empty()) {
    AddProblem(
        Kind::kBrokersStalled, Severity::kWarning,
        BrokersAre(status.stalled_brokers()) +
            " sending heartbeats but applying no metadata, and will get no new leaderships.",
        "Check each broker's log and its certificate for the controller listener. A broker fetches "
        "with a renewed certificate only after a restart.",
        report);
  }
  const auto& fenced = status.fenced_brokers();
  if (!fenced.empty() && !status.awaits_resume()) {
    const bool are_running =
        std::includes(refused.begin(), refused.end(), fenced.begin(), fenced.end());
    AddProblem(Kind::kBrokersFenced,
               status.active_broker_count() == 0 ? Severity::kCritical : Severity::kWarning,
               BrokersAre(status.fenced_brokers()) + " fenced.",
               are_running ? "Correct the cause of the refusal."
                           : "Start each one that is stopped, or drain or unregister it if it is "
                             "no longer needed.",
               report);
  }
  if (!status.rejecting_brokers().empty()) {
    AddProblem(Kind::kBrokersRejecting, Severity::kWarning,
               BrokersAre(status.rejecting_brokers()) + " unable to apply a metadata record.",
               "Run `kvorumctl broker lag` to see the reason.", report);
  }
  if (!status.lagging_brokers().empty()) {
    AddProblem(Kind::kBrokersLagging, Severity::kWarning,
               BrokersAre(status.lagging_brokers()) + " lagging and serving outdated metadata.",
               "Run `kvorumctl broker lag`, then check each broker's log and its connection to the "
               "controllers.",
               report);
  }
}

int64_t OnlinePartitions(const v1::DataPlaneStatus& status) {
  return status.partition_count() - status.offline_partition_count() -
         status.unserved_partition_count();
}

std::string DataPlaneSummary(const v1::DataPlaneStatus& status) {
  const std::string tenants =
      status.tenant_count() == 0
          ? ""
          : ShareText(status.serving_tenant_count(), status.tenant_count(), "tenant") + " serving.";
  if (status.broker_count() == 0 && status.partition_count() == 0) {
    return tenants.empty() ? "No brokers are registered." : tenants;
  }
  return fmt::format("{} active, and {} online.{}{}",
                     ShareText(status.active_broker_count(), status.broker_count(), "broker"),
                     ShareText(OnlinePartitions(status), status.partition_count(), "partition"),
                     status.drained_brokers().empty()
                         ? ""
                         : fmt::format(" {} drained.", BrokersAre(status.drained_brokers())),
                     tenants.empty() ? "" : " " + tenants);
}

}  // namespace

std::string_view OwnerStateText(v1::PartitionOwner::State state) {
  constexpr auto kWords =
      std::to_array<std::string_view>({"unknown", "unassigned", "waiting", "claimed", "opening",
                                       "open", "closing", "over-limit", "parked", "suspect"});
  static_assert(kWords.size() == v1::PartitionOwner::State_ARRAYSIZE);
  return kWords.at(v1::PartitionOwner::State_IsValid(state) ? static_cast<size_t>(state) : 0);
}

void AssessDataPlane(const v1::DataPlaneStatus& status, v1::HealthReport& report) {
  const int quorum_problems = report.problems_size();
  AddHoldProblem(status, report);
  AddPartitionProblems(status, report);
  AddServiceProblems(status, report);
  AddLeaseProblem(status, report);
  AddBrokerProblems(status, report);
  AddStoreProblems(status, report);
  AddTenantProblems(status, report);
  AddMemoryProblem(status.room(), report);
  *report.mutable_lagging_brokers() = status.lagging_brokers();
  const bool is_unavailable =
      (status.partition_count() > 0 && OnlinePartitions(status) == 0) ||
      (status.active_broker_count() == 0 && !status.fenced_brokers().empty());
  const bool has_problems = report.problems_size() > quorum_problems;
  SetState(is_unavailable ? kUnavailable
           : has_problems ? kDegraded
                          : kHealthy,
           DataPlaneSummary(status), *report.mutable_data_plane());
}

}  // namespace kvorum::health
