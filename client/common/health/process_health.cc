#include "client/common/health/process_health.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::health {
namespace {

constexpr int64_t kStandbySilentAfterMs = 10'000;
// A distant standby can trail a burst of writes for a while.
constexpr int64_t kStandbyBehindAfterMs = 60'000;

void Degrade(std::string_view reason, v1::HealthReport& report) {
  if (v1::HealthReport::Area& quorum = *report.mutable_quorum(); quorum.state() == kHealthy) {
    SetState(kDegraded, fmt::format("{} {}", quorum.summary(), reason), quorum);
  }
}

void AddDeletedDirectory(const v1::DescribeQuorumResponse& view, int32_t id,
                         v1::HealthReport& report) {
  const auto& voters = view.voters();
  const auto voter = std::ranges::find(voters, id, &v1::ReplicaStatus::node_id);
  const bool is_voter = voter != voters.end();
  const std::string next =
      !view.active_controller() ? "If the quorum does not return, restore the backup with the "
                                  "highest epoch, and among those the highest offset."
      : is_voter                ? fmt::format(
                                      "Then restart it, and run `kvorumctl quorum replace-disk --node-id {}`.", id)
                                : "Then restart it on an empty directory.";
  AddProblem(
      Kind::kDirectoryDeleted, Severity::kCritical,
      fmt::format("The data directory of node {} was deleted, so it has left the quorum.", id),
      fmt::format(
          "Do not restart it yet, because its memory may hold the last copy. Run "
          "`kvorumctl --endpoints {} backup save --stale FILE`. {}",
          is_voter && !voter->client_endpoint().empty() ? voter->client_endpoint() : "ITS_ADDRESS",
          next),
      report);
  Degrade("A data directory was deleted.", report);
}

void AddStuckThreads(int32_t id, const google::protobuf::RepeatedPtrField<std::string>& names,
                     bool are_loops, v1::HealthReport& report) {
  if (names.empty()) {
    return;
  }
  AddProblem(Kind::kThreadStuck, are_loops ? Severity::kCritical : Severity::kWarning,
             fmt::format("Node {} has {}stuck {}{}: {}.", id, names.size() == 1 ? "a " : "",
                         are_loops ? "loop" : "thread pool", names.size() == 1 ? "" : "s",
                         fmt::join(names, ", ")),
             "Check its disk and its CPU limit. If they are fine, restart it and report a bug.",
             report);
  Degrade("A thread is stuck.", report);
}

// Returns what is wrong with the standby, or an empty string.
std::string FindStandbyProblem(const v1::DescribeQuorumResponse& leader) {
  const v1::StandbyStatus& standby = leader.standby();
  if (standby.fetch_age_ms() >= kStandbySilentAfterMs) {
    return "has not fetched for at least " + DurationText(standby.fetch_age_ms());
  }
  for (const v1::ReplicaStatus& observer : leader.observers()) {
    // The leader also lists a directory that the standby has used before.
    const bool is_current = observer.node_id() == standby.node_id() &&
                            observer.last_fetch_age_ms() == standby.fetch_age_ms();
    const int64_t missing = leader.high_watermark() - observer.log_end_offset();
    if (is_current && missing > 0 &&
        (observer.last_caught_up_age_ms() < 0 ||
         observer.last_caught_up_age_ms() >= kStandbyBehindAfterMs)) {
      return fmt::format("is {} records behind the leader", missing);
    }
  }
  return "";
}

}  // namespace

void AssessProcesses(const v1::DescribeQuorumResponse& view, const Contacts& contacts,
                     v1::HealthReport& report) {
  std::map<int32_t, v1::ProcessHealth> processes;
  for (const v1::ReplicaStatus& voter : view.voters()) {
    processes[voter.node_id()] = voter.process();
  }
  if (view.has_process()) {
    processes[view.header().node_id()] = view.process();
  }
  for (const auto& [id, contact] : contacts) {
    if (contact.process.ByteSizeLong() > 0) {
      processes[id] = contact.process;
    }
  }
  for (const auto& [id, process] : processes) {
    if (process.directory_deleted()) {
      AddDeletedDirectory(view, id, report);
    } else {
      AddStuckThreads(id, process.stuck_loops(), /*are_loops=*/true, report);
      AddStuckThreads(id, process.stuck_workers(), /*are_loops=*/false, report);
    }
    if (process.dropped_audit_lines() > 0) {
      AddProblem(Kind::kAuditLinesDropped, Severity::kWarning,
                 fmt::format("Node {} could not log {} of its audit lines.", id,
                             process.dropped_audit_lines()),
                 "Check the reader of its standard error, and recover the changes from `kvorumctl "
                 "history`. This warning ends an hour after the last loss.",
                 report);
    }
  }
}

void AssessStandby(const v1::DescribeQuorumResponse& leader, const Contacts& contacts,
                   v1::HealthReport& report) {
  if (const std::string problem = FindStandbyProblem(leader); !problem.empty()) {
    AddProblem(Kind::kStandbyBehind, Severity::kWarning,
               fmt::format("The standby, node {}, {}.", leader.standby().node_id(), problem),
               "Start it, or check its disk and its network. After a restore, restart it on an "
               "empty directory. If it is retired, remove "
               "standby-node-id from the voters' settings.",
               report);
    Degrade("The standby is behind.", report);
  }
  for (const v1::ReplicaStatus& voter : leader.voters()) {
    const std::optional<int32_t> declared = ContactOf(contacts, voter.node_id()).standby_id;
    if (declared.has_value() && (!leader.has_standby() || leader.standby().node_id() != declared)) {
      AddProblem(Kind::kStandbyUnwatched, Severity::kWarning,
                 fmt::format("Node {} declares node {} as the standby, but the leader does not.",
                             voter.node_id(), *declared),
                 "Give all voters the same standby-node-id.", report);
      return;
    }
  }
}

}  // namespace kvorum::health
