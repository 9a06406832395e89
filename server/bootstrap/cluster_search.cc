#include "server/bootstrap/cluster_search.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/base/errors.h"
#include "server/base/status_macros.h"
#include "server/rpc/cluster/cluster_probe.h"

namespace kvorum {

std::optional<absl::StatusOr<v1::JoinRequest>> ClusterSearch::Poll() {
  if (round_.empty()) {
    for (const HostPort& server : config_.quorum_bootstrap_servers) {
      round_.push_back(std::async([this, server] {
        return rpc::AskForCluster({server.host, server.port}, std::chrono::seconds(1), *security_);
      }));
    }
  }
  if (std::ranges::any_of(round_, [](const std::future<Answer>& answer) {
        return answer.wait_for(Duration::zero()) == std::future_status::timeout;
      })) {
    return std::nullopt;
  }
  std::vector<Answer> answers;
  for (std::future<Answer>& answer : std::exchange(round_, {})) {
    answers.push_back(answer.get());
  }
  return Choose(answers);
}

absl::StatusOr<v1::JoinRequest> ClusterSearch::Choose(const std::vector<Answer>& answers) const {
  const auto member = std::ranges::find_if(answers, &Answer::ok);
  if (member == answers.end()) {
    return answers.front().status();
  }
  KVORUM_RETURN_IF_ERROR(CheckIdentity(**member));
  v1::JoinRequest request;
  request.set_cluster_id((*member)->cluster_id());
  request.set_generation((*member)->generation());
  const HostPort& server =
      config_.quorum_bootstrap_servers[static_cast<size_t>(member - answers.begin())];
  request.add_controllers()->set_host(server.host);
  request.mutable_controllers(0)->set_port(server.port);
  return request;
}

absl::Status ClusterSearch::CheckIdentity(const v1::DescribeNodeResponse& member) const {
  const auto& voters = member.initial_voters();
  const auto namesake = std::find_if(
      voters.begin(), voters.end(),
      [this](const v1::ClusterVoter& voter) { return voter.node_id() == self_.node_id.value(); });
  // Clients that follow a hint would confuse two controllers with one id.
  if (member.self().node_id() == self_.node_id.value() || namesake != voters.end()) {
    return InvalidRequest(fmt::format(
        "node-id {} is already used by a controller of cluster {}; give this one an id of its own",
        self_.node_id, member.cluster_id()));
  }
  return absl::OkStatus();
}

}  // namespace kvorum
