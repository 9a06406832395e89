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
  // A future voter joins only a quorum that works, because any other may be replaced by a restore.
  const auto may_follow = [this](const Answer& answer) {
    return answer.ok() && (config_.observer || answer->is_ready());
  };
  const auto member = std::ranges::find_if(answers, may_follow);
  if (member == answers.end()) {
    return std::ranges::any_of(answers, &Answer::ok)
               ? absl::UnavailableError(
                     "the cluster has no leader; if a majority of its disks is lost, see `kvorumd "
                     "recover`")
               : answers.front().status();
  }
  for (const Answer& answer : answers) {
    if (answer.ok() && answer->generation() == (*member)->generation()) {
      KVORUM_RETURN_IF_ERROR(CheckIdentity(*answer));
    } else if (answer.ok() && answer->is_ready()) {
      return absl::UnavailableError(
          "quorum-bootstrap-servers belong to different clusters; compare them with `kvorumctl "
          "status`");
    }
  }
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
  if (namesake != voters.end() && namesake->directory_id() == self_.directory_id.ToString()) {
    return absl::UnavailableError(
        "this directory is one of the cluster's initial voters; repeat the command that created "
        "the cluster");
  }
  // Clients that follow a hint would confuse two controllers with one id.
  if (member.self().node_id() == self_.node_id.value() ||
      (config_.observer && namesake != voters.end())) {
    return InvalidRequest(fmt::format(
        "node-id {} is already used by a controller of cluster {}; give this one an id of its own",
        self_.node_id, member.cluster_id()));
  }
  return absl::OkStatus();
}

}  // namespace kvorum
