#include "client/common/health/health.h"

#include <fmt/format.h>

#include <utility>

#include "client/common/health/data_plane_health.h"
#include "client/common/health/process_health.h"

namespace kvorum::health {
namespace {

constexpr char kNoDataPlaneView[] = "Only a working quorum knows the state of the brokers.";

// Returns the id of a leader that a controller follows but the observer cannot ask, or -1.
int32_t FindUnreachedLeader(const Contacts& contacts) {
  for (const auto& [id, contact] : contacts) {
    if (contact.leader_id >= 0 && !ContactOf(contacts, contact.leader_id).answers()) {
      return contact.leader_id;
    }
  }
  return -1;
}

void AssessWithoutLeader(const v1::DescribeQuorumResponse& view, const Contacts& contacts,
                         v1::HealthReport& report) {
  if (const int32_t leader = FindUnreachedLeader(contacts); leader >= 0) {
    SetState(kUnknown, "The leader does not answer.", *report.mutable_quorum());
    AddProblem(Kind::kNoAnswer, Severity::kCritical,
               fmt::format("Node {} is the last known leader, but does not answer here ({}).",
                           leader, ContactOf(contacts, leader).cause),
               "Try again in a few seconds, or from a host that can reach it.", report);
    return;
  }
  if (view.has_yielded_to()) {
    SetState(kUnavailable, "The only voter has stopped leading. Writes fail.",
             *report.mutable_quorum());
    AddProblem(Kind::kOtherGeneration, Severity::kCritical,
               fmt::format("Node {} leads another history of this cluster, and counts node {} "
                           "among its voters.",
                           view.yielded_to(), view.header().node_id()),
               kCompareHistories, report);
    return;
  }
  int able = 0;
  for (const v1::ReplicaStatus& voter : view.voters()) {
    const int32_t id = voter.node_id();
    const Contact contact = ContactOf(contacts, id);
    const bool is_deleted = contact.process.directory_deleted() ||
                            (id == view.header().node_id() && view.process().directory_deleted());
    if (is_deleted) {
      continue;  // AssessProcesses reports it
    }
    if (contact.result == Contact::kAnswers) {
      ++able;
    } else if (contact.result == Contact::kQuarantined) {
      AddQuarantinedVoter(id, Severity::kCritical, report);
    } else if (contact.result == Contact::kEmpty) {
      AddProblem(Kind::kVoterEmpty, Severity::kCritical, EmptyVoterText(id),
                 "Mount its original disk. A disk can be replaced only while the quorum works.",
                 report);
    } else {
      AddProblem(Kind::kVoterDown, Severity::kCritical,
                 fmt::format("Node {} does not answer ({}).", id, contact.cause),
                 contact.result == Contact::kHangs ? HungVoterFix(view) : "Start it.", report);
    }
  }
  const int majority = MajorityOf(view);
  if (able >= majority) {
    AddProblem(Kind::kNoLeader, Severity::kCritical, "No leader has been elected yet.",
               "Try again in a few seconds. If this persists, read the controllers' logs.", report);
  }
  const std::string up = ShareText(able, view.voters_size(), "controller") + " up";
  SetState(kUnavailable,
           able >= majority ? up + ". Writes wait for an election."
                            : fmt::format("{}, and a majority is {}. Writes fail.", up, majority),
           *report.mutable_quorum());
}

}  // namespace

v1::HealthReport Assess(const v1::DescribeQuorumResponse& view, const Contacts& contacts) {
  v1::HealthReport report;
  report.mutable_quorum()->set_fault_tolerance(0);
  if (view.active_controller()) {
    AssessVoters(view, contacts, report);
    AssessStandby(view, contacts, report);
  } else {
    AssessWithoutLeader(view, contacts, report);
  }
  AssessProcesses(view, contacts, report);
  if (!view.active_controller() || report.quorum().state() == kUnavailable) {
    // Without commits, no broker is fenced and no leader moves, so the metadata is out of date.
    SetState(kUnknown, kNoDataPlaneView, *report.mutable_data_plane());
  } else if (!view.has_data_plane()) {
    SetState(kUnknown, "The caller lacks DESCRIBE on the cluster.", *report.mutable_data_plane());
  } else {
    AssessDataPlane(view.data_plane(), report);
  }
  return report;
}

v1::HealthReport AssessWithoutView(std::string summary, std::string problem, std::string fix,
                                   Kind kind) {
  v1::HealthReport report;
  SetState(kUnknown, std::move(summary), *report.mutable_quorum());
  report.mutable_quorum()->set_fault_tolerance(0);
  SetState(kUnknown, kNoDataPlaneView, *report.mutable_data_plane());
  AddProblem(kind, Severity::kCritical, std::move(problem), std::move(fix), report);
  return report;
}

}  // namespace kvorum::health
