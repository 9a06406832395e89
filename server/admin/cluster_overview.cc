#include "server/admin/cluster_overview.h"

#include <algorithm>
#include <chrono>
#include <future>
#include <string>
#include <utility>
#include <vector>

#include "client/common/health/health.h"
#include "kvorum/v1/cluster.pb.h"
#include "server/admin/own_overview.h"
#include "server/base/errors.h"
#include "server/rpc/cluster/voter_check.h"
#include "server/rpc/peer/overview_client.h"

namespace kvorum {
namespace {

// These timeouts are short, because both shutdown and the viewer wait for them.
constexpr Duration kFetchLimit = std::chrono::milliseconds(1500);
constexpr Duration kCheckLimit = std::chrono::milliseconds(1000);

using Overview = v1::GetOverviewResponse;

bool IsLeaders(const Overview& overview) {
  const v1::ResponseHeader& header = overview.quorum().header();
  return overview.has_quorum() && header.leader_id() == header.node_id();
}

// Fetches overviews in parallel from the other voters in `own`, omitting those that do not answer.
std::vector<Overview> FetchOthers(const Overview& own, NodeId self, rpc::Security& security) {
  std::vector<std::future<absl::StatusOr<Overview>>> calls;
  for (const v1::ReplicaStatus& voter : own.quorum().voters()) {
    if (voter.node_id() == self.value()) {
      continue;
    }
    const bool leads = voter.node_id() == own.quorum().header().leader_id();
    // With `deferred`, the call runs in get() if no thread can be started.
    const auto policy = std::launch::async | std::launch::deferred;
    calls.push_back(std::async(policy, [&voter, &security, self, leads] {
      const v1::Endpoint& at = voter.controller_endpoint();
      return rpc::FetchOverview(NodeId(voter.node_id()),
                                {at.host(), static_cast<uint16_t>(at.port())}, self,
                                leads ? kFetchLimit : kCheckLimit, security);
    }));
  }
  std::vector<Overview> others;
  for (auto& call : calls) {
    if (absl::StatusOr<Overview> fetched = call.get(); fetched.ok()) {
      others.push_back(*std::move(fetched));
    }
  }
  return others;
}

// Probes the other voters in parallel and adds the results to `out`.
void AddVoters(NodeId self, const std::shared_ptr<rpc::Security>& security, Overview& out) {
  std::vector<std::pair<int32_t, std::future<absl::Status>>> checks;
  for (const v1::ReplicaStatus& voter : out.quorum().voters()) {
    if (voter.node_id() == self.value()) {
      continue;
    }
    v1::ClusterVoter wanted;
    wanted.set_node_id(voter.node_id());
    wanted.set_directory_id(voter.directory_id());
    *wanted.mutable_controller_endpoint() = voter.controller_endpoint();
    const auto found = std::make_shared<std::promise<absl::Status>>();
    checks.emplace_back(voter.node_id(), found->get_future());
    rpc::CheckVotersAreThere({wanted}, kCheckLimit, security,
                             [found](const absl::Status& status) { found->set_value(status); });
  }
  for (auto& [node_id, check] : checks) {
    const absl::Status status = check.get();
    Overview::Voter& voter = *out.add_voters();
    voter.set_node_id(node_id);
    voter.set_problem(status.ok() ? "" : MessageOf(status));
  }
}

// Returns what the answering controller found out about the others while it has no leader's view.
health::Contacts ContactsOf(const Overview& overview) {
  using health::Contact;
  health::Contacts contacts;
  if (overview.quorum().active_controller()) {
    return contacts;
  }
  const v1::ResponseHeader& header = overview.quorum().header();
  for (const v1::ReplicaStatus& voter : overview.quorum().voters()) {
    const bool was_checked = !IsLeaders(overview);
    contacts[voter.node_id()] = {.result = was_checked ? Contact::kFails : Contact::kAnswers};
  }
  for (const Overview::Voter& voter : overview.voters()) {
    const bool answers = voter.problem().empty() && voter.node_id() != header.leader_id();
    contacts[voter.node_id()] = {.result = answers ? Contact::kAnswers : Contact::kFails,
                                 .cause = voter.problem().empty() ? "timeout" : voter.problem()};
  }
  contacts[header.node_id()] = {
      .result = overview.quorum().quarantined() ? Contact::kQuarantined : Contact::kAnswers,
      .leader_id = header.leader_id()};
  return contacts;
}

}  // namespace

v1::HealthReport HealthOf(const v1::GetOverviewResponse& overview) {
  if (!overview.waiting().empty()) {
    return health::AssessWithoutView(
        "This controller has not joined a cluster.",
        "This controller is waiting, so it cannot report on the cluster.",
        "If the cluster already exists, run `kvorumctl status` against its other controllers. To "
        "create a new cluster, run `kvorumctl cluster init`.");
  }
  if (!overview.has_quorum()) {
    return health::AssessWithoutView("This controller is too busy to answer.",
                                     "This controller did not report its state in time.",
                                     "Run `kvorumctl status`, and read this controller's log.");
  }
  return health::Assess(overview.quorum(), ContactsOf(overview));
}

ClusterOverview::ClusterOverview(NodeRunner& runner, NodeId self,
                                 std::shared_ptr<rpc::Security> security, InventoryAccess access,
                                 TrafficSource traffic)
    : self_(self),
      security_(std::move(security)),
      own_([&runner, self, access, traffic = std::move(traffic)] {
        Overview own = MakeOwnOverview(runner, self, access);
        if (absl::StatusOr<v1::DescribeTrafficResponse> found = traffic(); found.ok()) {
          own.mutable_controllers(0)->mutable_traffic()->Swap(found->mutable_tenants());
        }
        return own;
      }),
      shown_([this] { return Make(); }) {}

v1::GetOverviewResponse ClusterOverview::Make() {
  absl::StatusOr<Overview> own = own_.Get();
  Overview out = own.ok() ? *std::move(own) : Overview();
  const int32_t leader_id = out.quorum().header().leader_id();
  auto controllers = out.controllers();
  for (Overview& other : FetchOthers(out, self_, *security_)) {
    controllers.MergeFrom(other.controllers());
    if (IsLeaders(other) && other.quorum().header().node_id() == leader_id) {
      out = std::move(other);
    }
  }
  if (!IsLeaders(out)) {
    AddVoters(self_, security_, out);
  }
  *out.mutable_controllers() = std::move(controllers);
  out.set_asked_node_id(self_.value());
  *out.mutable_health() = HealthOf(out);
  return out;
}

void ClusterOverview::Stop() {
  shown_.Stop();
  own_.Stop();
}

}  // namespace kvorum
