#include "client/common/health/voter_health.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <vector>

#include "client/common/health/process_health.h"

namespace kvorum::health {
namespace {

using Conditions = std::map<int32_t, VoterCondition>;

constexpr int64_t kBehindAfterMs = 3'000;
// For a voter that has every committed record. Under overload it trails the leader for a while.
constexpr int64_t kStalledAfterMs = 10'000;

bool HasBadDirectory(const v1::ReplicaStatus& voter) {
  return voter.disk() == v1::DISK_STATE_QUARANTINED || voter.disk() == v1::DISK_STATE_UNBORN ||
         voter.disk() == v1::DISK_STATE_FORGOTTEN;
}

// Returns the time since the leader's last contact, which is the maximum if there was none.
uint64_t SilenceOf(const v1::ReplicaStatus& voter) {
  return static_cast<uint64_t>(voter.last_heard_age_ms());
}

bool IsBehind(const v1::DescribeQuorumResponse& leader, const v1::ReplicaStatus& voter) {
  if (voter.log_end_offset() >= leader.log_end_offset()) {
    return false;
  }
  const bool cannot_commit =
      voter.log_end_offset() < leader.high_watermark() || voter.disk() == v1::DISK_STATE_NO_ROOM;
  if (voter.last_caught_up_age_ms() < 0) {
    return cannot_commit;
  }
  return voter.last_caught_up_age_ms() > (cannot_commit ? kBehindAfterMs : kStalledAfterMs);
}

VoterCondition ConditionOf(const v1::DescribeQuorumResponse& leader,
                           const v1::ReplicaStatus& voter) {
  if (HasBadDirectory(voter)) {
    return VoterCondition::kBadDirectory;
  }
  if (voter.process().directory_deleted()) {
    return VoterCondition::kDown;
  }
  // A failed address check with no contact since reveals a crash before the fetch timeout does.
  if (voter.has_address_problem() &&
      SilenceOf(voter) >= static_cast<uint64_t>(voter.address_problem().age_ms())) {
    return VoterCondition::kDown;
  }
  if (voter.node_id() != leader.header().node_id() && IsBehind(leader, voter)) {
    return VoterCondition::kBehind;
  }
  if (voter.node_id() != leader.header().node_id() && voter.loading()) {
    return VoterCondition::kLoading;
  }
  if (!voter.process().stuck_loops().empty()) {
    return VoterCondition::kStuck;
  }
  if (voter.disk() == v1::DISK_STATE_NO_ROOM) {
    return VoterCondition::kDiskFull;
  }
  return voter.has_address_problem() ? VoterCondition::kBadAddress : VoterCondition::kOk;
}

int CountVoters(const Conditions& conditions, std::initializer_list<VoterCondition> wanted) {
  return static_cast<int>(std::count_if(conditions.begin(), conditions.end(), [&](const auto& of) {
    return std::find(wanted.begin(), wanted.end(), of.second) != wanted.end();
  }));
}

// Returns `own_setting`, or its equivalent if the voter runs with Kafka's properties.
std::string_view AddressSetting(const v1::ReplicaStatus& voter, std::string_view own_setting) {
  return voter.kafka_directory_id().empty() ? own_setting
                                            : "controller.quorum.voters or advertised.listeners "
                                              "(KAFKA_CONTROLLER_QUORUM_VOTERS or "
                                              "KAFKA_ADVERTISED_LISTENERS in a container)";
}

std::string ReplaceDiskFix(int32_t node_id) {
  return fmt::format(
      "Mount its original disk. If that disk is lost, preview the replacement with "
      "`kvorumctl quorum replace-disk --node-id {} --dry-run`.",
      node_id);
}

void AddBadDirectory(const v1::ReplicaStatus& voter, Severity severity, v1::HealthReport& report) {
  const int32_t id = voter.node_id();
  if (voter.disk() == v1::DISK_STATE_QUARANTINED) {
    AddQuarantinedVoter(id, severity, report);
  } else if (voter.disk() == v1::DISK_STATE_UNBORN) {
    AddProblem(Kind::kVoterRecovering, severity,
               fmt::format("Node {} cannot vote until the others confirm its data directory.", id),
               "Start all controllers.", report);
  } else {
    AddProblem(Kind::kVoterEmpty, severity,
               fmt::format("Node {} cannot vote, because its data directory was reformatted.", id),
               ReplaceDiskFix(id), report);
  }
}

void AddDownVoter(const v1::DescribeQuorumResponse& leader, const v1::ReplicaStatus& voter,
                  const Contact& contact, Severity severity, v1::HealthReport& report) {
  const int32_t id = voter.node_id();
  if (IsDisabled(voter.process()) || IsDisabled(contact.process)) {
    return;  // AssessProcesses names the cause
  }
  if (contact.result == Contact::kEmpty || voter.address_problem().empty_data_directory()) {
    AddProblem(Kind::kVoterEmpty, severity, EmptyVoterText(id), ReplaceDiskFix(id), report);
    return;
  }
  if (!voter.address_problem().other_directory_id().empty()) {
    AddProblem(Kind::kVoterEmpty, severity,
               fmt::format("Node {} is running on a new data directory, which is not a voter.", id),
               ReplaceDiskFix(id), report);
    return;
  }
  const std::string silence =
      "The leader has had no contact with it " +
      (voter.last_heard_age_ms() < 0 ? "since the election"
                                     : "for " + DurationText(voter.last_heard_age_ms()));
  if (contact.answers()) {
    AddProblem(Kind::kVoterDown, severity,
               fmt::format("Node {} is running but disconnected. {}.", id, silence),
               "Check the network between it and the leader.", report);
    return;
  }
  AddProblem(Kind::kVoterDown, severity, fmt::format("Node {} is down. {}.", id, silence),
             contact.result == Contact::kHangs
                 ? HungVoterFix(leader)
                 : "Start it. If it is running, check the network between it and the leader.",
             report);
}

// Returns true if the process that answers for `voter` has other committed records than the leader.
bool HasOtherHistory(const v1::DescribeQuorumResponse& leader, const v1::ReplicaStatus& voter) {
  return std::ranges::any_of(leader.rivals(), [&voter](const v1::Rival& rival) {
    return rival.node_id() == voter.node_id() && rival.last_heard_age_ms() < kBehindAfterMs;
  });
}

// Adds the problems of a voter that is in contact with the leader. It can have several.
void AddConnectedVoter(const v1::DescribeQuorumResponse& leader, const v1::ReplicaStatus& voter,
                       VoterCondition condition, Severity severity, v1::HealthReport& report) {
  const int32_t id = voter.node_id();
  const bool is_behind = condition == VoterCondition::kBehind;
  if (voter.disk() == v1::DISK_STATE_NO_ROOM) {
    AddProblem(
        Kind::kVoterDiskFull, severity,
        fmt::format("The disk of node {} is {}.", id,
                    is_behind ? "full, and the node has stopped replicating" : "nearly full"),
        "Enlarge the volume or delete unrelated files. Do not delete Kvorum's files.", report);
  } else if (is_behind) {
    AddProblem(Kind::kVoterBehind, severity,
               fmt::format("Node {} is {} records behind the leader.", id,
                           leader.log_end_offset() - std::max<int64_t>(0, voter.log_end_offset())),
               "Wait for it to catch up. If it does not, check its disk and network.", report);
  } else if (condition == VoterCondition::kLoading) {
    AddProblem(Kind::kVoterBehind, severity,
               fmt::format("Node {} is still loading the metadata, so it cannot take over.", id),
               "Wait for it before you stop another controller.", report);
  }
  if (voter.has_address_problem()) {
    AddProblem(Kind::kVoterAddress, severity,
               fmt::format("The leader cannot reach node {} at {}:{}, its address in the voter set "
                           "({}). An election that needs its vote would fail.",
                           id, voter.controller_endpoint().host(),
                           voter.controller_endpoint().port(), voter.address_problem().cause()),
               fmt::format("If it has moved, set its new address in {} and restart it, "
                           "which updates the voter set. Otherwise, check DNS and the firewall.",
                           AddressSetting(voter, "controller-advertised")),
               report);
  }
}

// Adds the warnings that do not reduce the fault tolerance.
void AddVoterWarnings(const v1::ReplicaStatus& voter, VoterCondition condition,
                      const Contact& contact, v1::HealthReport& report) {
  if (voter.unlisted()) {
    AddProblem(
        Kind::kVoterUnlisted, Severity::kWarning,
        fmt::format("Node {} is a voter, but the leader's controller.quorum.voters omits it.",
                    voter.node_id()),
        "If it is retired, stop it once the other files omit it too. Otherwise add it to every "
        "file.",
        report);
  }
  if (voter.disk() == v1::DISK_STATE_CLONED) {
    AddProblem(Kind::kVoterCloned, Severity::kWarning,
               fmt::format("A second process ran on a copy of the data directory of node {}.",
                           voter.node_id()),
               "Stop that process and move the copy aside.", report);
  }
  if (condition == VoterCondition::kOk && contact.result != Contact::kNotAsked &&
      !contact.answers()) {
    AddProblem(Kind::kNoAnswer, Severity::kWarning,
               fmt::format("Node {} is in contact with the leader, but does not answer here ({}).",
                           voter.node_id(), contact.cause),
               fmt::format("Check its address in {}, and the network from this host.",
                           AddressSetting(voter, "client-advertised")),
               report);
  }
}

// Returns the voters whose controller.quorum.voters differs from the voters.
std::vector<int32_t> FindDifferingLists(const v1::DescribeQuorumResponse& leader) {
  std::vector<int32_t> ids;
  for (const v1::ReplicaStatus& voter : leader.voters()) {
    if (voter.lists_other_voters()) {
      ids.push_back(voter.node_id());
    }
  }
  return ids;
}

void SetQuorumState(const v1::DescribeQuorumResponse& leader, const Conditions& conditions,
                    v1::HealthReport::Area& quorum) {
  using enum VoterCondition;
  const int total = leader.voters_size();
  const int majority = MajorityOf(leader);
  const int healthy = CountVoters(conditions, {kOk});
  const int in_sync = CountVoters(conditions, {kOk, kLoading, kStuck, kDiskFull, kBadAddress});
  const int with_space = static_cast<int>(
      std::count_if(leader.voters().begin(), leader.voters().end(),
                    [](const auto& voter) { return voter.disk() != v1::DISK_STATE_NO_ROOM; }));
  quorum.set_fault_tolerance(std::max(0, healthy - majority));
  if (in_sync < majority) {
    SetState(kUnavailable,
             fmt::format("{} in sync, and a majority is {}. Writes fail.",
                         ShareText(in_sync, total, "controller"), majority),
             quorum);
    return;
  }
  std::string summary = ShareText(healthy, total, "controller") + " healthy.";
  if (with_space < majority) {
    summary += " Only deletions work, because too few disks have free space.";
  } else if (healthy <= majority) {
    summary +=
        healthy == total ? " Any failure stops writes." : " One more failure can stop writes.";
  }
  const bool is_changing = !FindDifferingLists(leader).empty();
  summary += is_changing ? " A change of the voters is unfinished." : "";
  SetState(healthy == total && !is_changing ? kHealthy : kDegraded, summary, quorum);
}

}  // namespace

Contact ContactOf(const Contacts& contacts, int32_t node_id) {
  const auto found = contacts.find(node_id);
  return found == contacts.end() ? Contact() : found->second;
}

Conditions ClassifyVoters(const v1::DescribeQuorumResponse& leader) {
  Conditions conditions;
  std::vector<const v1::ReplicaStatus*> followers;
  // The leader reports how many voters its own timeout has expired for, but not which ones.
  int expired = leader.voters_size() - MajorityOf(leader) - leader.failures_tolerated_now();
  for (const v1::ReplicaStatus& voter : leader.voters()) {
    conditions[voter.node_id()] = ConditionOf(leader, voter);
    if (HasBadDirectory(voter)) {
      --expired;
    } else if (voter.node_id() != leader.header().node_id()) {
      followers.push_back(&voter);
    }
  }
  std::stable_sort(followers.begin(), followers.end(),
                   [](const auto* a, const auto* b) { return SilenceOf(*a) > SilenceOf(*b); });
  for (const v1::ReplicaStatus* voter : followers) {
    if (expired-- > 0) {
      conditions[voter->node_id()] = VoterCondition::kDown;
    }
  }
  return conditions;
}

int SpareVoters(const v1::DescribeQuorumResponse& leader) {
  return CountVoters(ClassifyVoters(leader), {VoterCondition::kOk}) - MajorityOf(leader);
}

void AssessVoters(const v1::DescribeQuorumResponse& leader, const Contacts& contacts,
                  v1::HealthReport& report) {
  const Conditions conditions = ClassifyVoters(leader);
  SetQuorumState(leader, conditions, *report.mutable_quorum());
  const Severity severity =
      report.quorum().fault_tolerance() == 0 ? Severity::kCritical : Severity::kWarning;
  for (const v1::ReplicaStatus& voter : leader.voters()) {
    const VoterCondition condition = conditions.at(voter.node_id());
    const Contact contact = ContactOf(contacts, voter.node_id());
    if (condition == VoterCondition::kBadDirectory) {
      AddBadDirectory(voter, severity, report);
    } else if (condition == VoterCondition::kDown && HasOtherHistory(leader, voter)) {
      AddProblem(Kind::kOtherGeneration, severity,
                 fmt::format("Node {} has committed other records than the leader, so one of the "
                             "two runs on an old copy.",
                             voter.node_id()),
                 kCompareHistories, report);
    } else if (condition == VoterCondition::kDown) {
      AddDownVoter(leader, voter, contact, severity, report);
    } else {
      AddConnectedVoter(leader, voter, condition, severity, report);
    }
    if (condition == VoterCondition::kDown) {
      report.add_down_voters(voter.node_id());
    }
    AddVoterWarnings(voter, condition, contact, report);
  }
  if (const std::vector<int32_t> ids = FindDifferingLists(leader); !ids.empty()) {
    AddProblem(Kind::kVoterListDiffers, Severity::kWarning,
               fmt::format("The voters differ from controller.quorum.voters on node{} {}.",
                           ids.size() == 1 ? "" : "s", ListText(ids)),
               "Finish or revert the change: give all controllers the same list, run those that it "
               "names, and stop the others.",
               report);
  }
}

std::string HungVoterFix(const v1::DescribeQuorumResponse& view) {
  const bool has_kafka_files = std::ranges::any_of(
      view.voters(), [](const auto& voter) { return !voter.kafka_directory_id().empty(); });
  return has_kafka_files ? "Restart it as Kvorum, because it still runs KRaft or does not respond."
                         : "Restart it, because it accepts connections but does not respond.";
}

std::string EmptyVoterText(int32_t node_id) {
  return fmt::format("Node {} is running on an empty data directory, so it cannot vote.", node_id);
}

void AddQuarantinedVoter(int32_t node_id, Severity severity, v1::HealthReport& report) {
  AddProblem(
      Kind::kVoterRecovering, severity,
      fmt::format("Node {} lost part of its log and cannot vote until it has fetched it again.",
                  node_id),
      "Wait for it to catch up. If it does not, check its disk.", report);
}

}  // namespace kvorum::health
