// Implements `kafka hand-back`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/connection.h"
#include "client/cli/node_call.h"
#include "client/common/text/address_text.h"
#include "client/flags/hand_back_flags.h"
#include "kvorum/v1/cluster.grpc.pb.h"

namespace kvorum::client::cli {
namespace {

constexpr std::chrono::milliseconds kHandBackProbeLimit{1500};
constexpr std::chrono::milliseconds kHandBackPause{100};

struct HandBackArgs {
  v1::HandBackOverrides overrides;
  bool is_sure = false;
};

// The voters, and the endpoints of those that run Kvorum.
struct HandBackPlan {
  v1::HandBackRequest request;
  std::map<int32_t, std::string> endpoints;
  std::vector<int32_t> absent;
};

Result<v1::DescribeNodeResponse> DescribeVoter(const CommandContext& context,
                                               const std::string& endpoint) {
  return AskNode(context, endpoint, &v1::ClusterService::Stub::DescribeNode,
                 v1::DescribeNodeRequest(), kHandBackProbeLimit);
}

Result<HandBackPlan> PlanHandBack(const CommandContext& context) {
  // This waits for a leader, which knows the client endpoints of the voters.
  if (const Result<v1::DescribeKafkaResponse> kafka = context.client->DescribeKafka({});
      !kafka.ok()) {
    return kafka.error();
  }
  const Result<v1::DescribeQuorumResponse> quorum = context.client->DescribeQuorumOfLeader();
  if (!quorum.ok()) {
    return quorum.error();
  }
  HandBackPlan plan;
  for (const v1::ReplicaStatus& voter : quorum->voters()) {
    v1::KafkaVoter& named = *plan.request.add_voters();
    named.set_node_id(voter.node_id());
    named.set_host(voter.controller_endpoint().host());
    named.set_port(voter.controller_endpoint().port());
    const std::string endpoint = voter.client_endpoint().empty()
                                     ? JoinHostPort(named.host(), named.port())
                                     : voter.client_endpoint();
    const Result<v1::DescribeNodeResponse> node = DescribeVoter(context, endpoint);
    if (!node.ok()) {
      plan.absent.push_back(voter.node_id());
    } else if (!node->has_kraft_directory()) {
      return LocalError(grpc::StatusCode::FAILED_PRECONDITION,
                        Format("controller {} was not started by `kvorumd kafka start`; move this "
                               "cluster with `kvorumd kafka export`",
                               voter.node_id()));
    } else {
      named.set_directory_id(node->kraft_directory().directory_id());
      plan.endpoints[voter.node_id()] = endpoint;
    }
  }
  if (plan.endpoints.size() <= plan.absent.size()) {
    return LocalError(grpc::StatusCode::FAILED_PRECONDITION,
                      "a hand-back must reach a majority of the voters at their advertised "
                      "addresses; run this command where it can");
  }
  return plan;
}

// Returns the directories of the controllers from which KRaft can start, by node id.
std::map<int32_t, std::string> AwaitHandedBack(const CommandContext& context,
                                               const HandBackPlan& plan) {
  std::map<int32_t, std::string> directories;
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  while (directories.size() < plan.endpoints.size() &&
         std::chrono::steady_clock::now() < deadline) {
    context.endpoints->Pause(std::chrono::steady_clock::now() + kHandBackPause);
    for (const auto& [id, endpoint] : plan.endpoints) {
      if (directories.contains(id)) {
        continue;
      }
      if (const auto node = DescribeVoter(context, endpoint);
          node.ok() && node->kraft_directory().is_handed_back()) {
        directories[id] = node->kraft_directory().path();
      }
    }
  }
  return directories;
}

void PrintHandedBack(const HandBackPlan& plan, const std::map<int32_t, std::string>& directories,
                     std::ostream& out) {
  out << "The cluster is handed back. Restart these controllers as KRaft now:\n";
  for (const auto& [id, path] : directories) {
    out << Format("  controller {}, with its metadata in {} (KAFKA_LOG_DIRS in a container)\n", id,
                  path);
  }
  out << "With the image layer, unset KVORUM_ENABLED first.\n";
  for (const int32_t id : plan.absent) {
    out << Format(
        "Controller {} does not answer as Kvorum. If KRaft refuses to start there, run `kvorumd "
        "kafka release` on it once KRaft has a leader.\n",
        id);
  }
}

// An open port proves nothing, because a load balancer accepts connections for a stopped broker.
void WarnOfOpenPorts(const CommandContext& context, const v1::HandBackOverrides& overrides) {
  const auto& stopped = overrides.stopped_brokers();
  const Result<v1::ListBrokersResponse> brokers =
      stopped.empty() ? v1::ListBrokersResponse() : ListBrokers(context, kMaxListLimit);
  if (!brokers.ok()) {
    return;
  }
  for (const v1::BrokerInfo& broker : brokers->brokers()) {
    for (const v1::Endpoint& endpoint : broker.endpoints()) {
      const std::string address = JoinHostPort(endpoint.host(), endpoint.port());
      if (std::count(stopped.begin(), stopped.end(), broker.broker_id()) > 0 &&
          ConnectReason(address) == kHangs) {
        context.err << Format(
            "warning: broker {} should be stopped, but {} accepts connections. If it is running, "
            "it "
            "will delete every topic that these controllers lack\n",
            broker.broker_id(), address);
      }
    }
  }
}

ExitCode HandBackToKraft(const CommandContext& context, const HandBackArgs& args) {
  const Result<HandBackPlan> plan = PlanHandBack(context);
  if (!plan.ok()) {
    return context.Fail(plan.error());
  }
  v1::HandBackRequest request = plan->request;
  *request.mutable_overrides() = args.overrides;
  request.mutable_options()->set_validate_only(true);
  const Result<v1::HandBackResponse> checked = context.client->HandBack(request);
  if (!checked.ok()) {
    return context.Fail(checked.error());
  }
  WarnOfOpenPorts(context, args.overrides);
  std::ostream& out = context.json() ? context.err : context.out;
  for (const std::string& note : checked->notes()) {
    out << Format("{}\n", note);
  }
  if (context.json()) {
    context.PrintJson(*checked);
  }
  if (context.dry_run) {
    out << "The cluster can be handed back; nothing was changed.\n";
    return ExitCode::kOk;
  }
  if (!context.Confirm("no controller serves until a majority is restarted as KRaft", args.is_sure,
                       /*script_needs_yes=*/true)) {
    return ExitCode::kFailed;
  }
  *request.mutable_options() = context.MakeWriteOptions();
  // The leader stops after the commit, so the response can be lost.
  const Result<v1::HandBackResponse> answer = context.client->HandBack(request);
  if (!answer.ok() && answer.error().outcome == Outcome::kNotExecuted &&
      answer.error().reason != v1::CLUSTER_NOT_INITIALIZED &&
      answer.error().reason != v1::NOT_CONTROLLER) {
    return context.Fail(answer.error());
  }
  const std::map<int32_t, std::string> directories = AwaitHandedBack(context, *plan);
  if (directories.size() < plan->endpoints.size()) {
    return context.Refuse(
        "not all controllers have finished the hand-back. Keep them running, and restart one as "
        "KRaft only once its log says so",
        ExitCode::kUnhealthy);
  }
  PrintHandedBack(*plan, directories, out);
  return ExitCode::kOk;
}

}  // namespace

void AddKafkaHandBackCommand(CLI::App& app, CommandContext& context) {
  const auto args = std::make_shared<HandBackArgs>();
  CLI::App* command = AddVerb(*app.get_subcommand("kafka"), context, "hand-back",
                              "Return the cluster to KRaft, in the controllers' own directories",
                              HandBackToKraft, args);
  AddHandBackFlags(*command, args->overrides);
  command->add_flag("--yes", args->is_sure, "Skip the confirmation");
  AddDryRunFlag(*command, context);
}

}  // namespace kvorum::client::cli
