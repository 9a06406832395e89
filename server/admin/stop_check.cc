#include "server/admin/stop_check.h"

#include <algorithm>
#include <cstdint>

#include "client/common/health/voter_health.h"

namespace kvorum {
namespace {

// Returns true if the voter answered while the overview was built. This reveals a failure before
// the leader's fetch timeout does.
bool HasAnswered(const v1::GetOverviewResponse& overview, int32_t node_id) {
  // These probes exist only without a leader. They also compare the directory id.
  for (const auto& probe : overview.voters()) {
    if (probe.node_id() == node_id) {
      return probe.problem().empty();
    }
  }
  return std::any_of(overview.controllers().begin(), overview.controllers().end(),
                     [node_id](const auto& controller) { return controller.node_id() == node_id; });
}

bool IsNeededForMajority(const v1::GetOverviewResponse& overview, const std::string& directory_id) {
  const v1::DescribeQuorumResponse& quorum = overview.quorum();
  const bool has_leader = quorum.active_controller();
  bool is_voter = false;
  int reachable_others = 0;
  int healthy_others = 0;
  for (const v1::ReplicaStatus& voter : quorum.voters()) {
    if (voter.directory_id() == directory_id) {
      is_voter = true;
    } else if (HasAnswered(overview, voter.node_id())) {
      ++reachable_others;
      if (!has_leader ||
          health::ClassifyVoters(quorum).at(voter.node_id()) == health::VoterCondition::kOk) {
        ++healthy_others;
      }
    }
  }
  const int majority = health::MajorityOf(quorum);
  const bool can_work = has_leader || (!quorum.quarantined() && reachable_others + 1 >= majority);
  return is_voter && quorum.voters_size() > 2 && can_work && healthy_others < majority;
}

}  // namespace

HttpEndpoint::Answer AnswerStopCheck(ClusterOverview& source, const std::string& directory_id) {
  constexpr int kServiceUnavailable = 503;
  const absl::StatusOr<v1::GetOverviewResponse> overview = source.Get();
  if (overview.ok() && !overview->has_quorum()) {
    return {.status = kServiceUnavailable, .body = "this controller is too busy to answer\n"};
  }
  // Without a leader, the overview is this controller's own.
  if (overview.ok() && !overview->quorum().active_controller() &&
      overview->quorum().process().directory_deleted()) {
    return {.status = kServiceUnavailable,
            .body = "the data directory was deleted, so save a backup with --stale first\n"};
  }
  if (overview.ok() && IsNeededForMajority(*overview, directory_id)) {
    return {.status = kServiceUnavailable, .body = "the quorum would fail without this voter\n"};
  }
  return {.body = "ok\n"};
}

}  // namespace kvorum
