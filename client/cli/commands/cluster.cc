#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "client/cli/agreement.h"
#include "client/cli/commands/quorum_report.h"
#include "client/cli/node_call.h"

namespace kvorum::client::cli {
namespace {

using Stub = v1::ClusterService::Stub;

// A controller that was asked who it is.
struct Member {
  std::string endpoint;
  v1::DescribeNodeResponse state;

  int32_t node_id() const { return state.self().node_id(); }
};

// Refusals of this command; the server's own come with a reason of theirs.
CallError Refuse(std::string message) {
  return LocalError(grpc::StatusCode::FAILED_PRECONDITION, std::move(message));
}

struct InitArgs {
  std::string cluster_id;
  bool is_if_needed = false;
};

Result<std::vector<Member>> FindMembers(const CommandContext& context) {
  const auto deadline = std::chrono::steady_clock::now() + context.timeout;
  std::vector<Member> members;
  for (const std::string& endpoint : context.endpoints->configured()) {
    auto state = DescribeMember(context, endpoint, deadline);
    if (!state.ok()) {
      CallError error = state.error();
      error.message += "; all controllers of the new cluster must run: nothing was changed";
      return error;
    }
    members.push_back({endpoint, *std::move(state)});
  }
  std::map<int32_t, std::string> endpoints;
  for (const Member& member : members) {
    const auto [other, is_new] = endpoints.emplace(member.node_id(), member.endpoint);
    if (!is_new) {
      return Refuse(
          Format("{} and {} both say that they are node {}. Give each controller a unique "
                 "--node-id, and list each one once",
                 other->second, member.endpoint, member.node_id()));
    }
  }
  return members;
}

std::string RandomClusterId() {
  std::random_device entropy;
  return Format("kvorum-{:08x}{:08x}", entropy(), entropy());
}

// What every member is to be sent.
v1::InitializeRequest NewCluster(const std::vector<Member>& members,
                                 const std::string& cluster_id) {
  v1::InitializeRequest request;
  request.set_cluster_id(cluster_id.empty() ? RandomClusterId() : cluster_id);
  for (const Member& member : members) {
    *request.add_voters() = member.state.self();
  }
  std::sort(request.mutable_voters()->begin(), request.mutable_voters()->end(),
            [](const auto& a, const auto& b) { return a.node_id() < b.node_id(); });
  return request;
}

const v1::ClusterVoter* FindVoter(const v1::DescribeNodeResponse& cluster, int32_t node_id) {
  for (const v1::ClusterVoter& voter : cluster.initial_voters()) {
    if (voter.node_id() == node_id) {
      return &voter;
    }
  }
  return nullptr;
}

// An empty controller beside others that are initialized: it was meant to be, or it must not be.
std::optional<CallError> CheckBelongs(const Member& member, const Member& initialized) {
  const v1::ClusterVoter* const known = FindVoter(initialized.state, member.node_id());
  if (known == nullptr) {
    return Refuse(Format(
        "cluster {} is initialized already, and node {} ({}) is not one of its initial voters. To "
        "add it: `kvorumctl quorum add-voter --node-id {} --at {}`",
        initialized.state.cluster_id(), member.node_id(), member.endpoint, member.node_id(),
        member.endpoint));
  }
  if (known->directory_id() != member.state.self().directory_id()) {
    return Refuse(Format(
        "cluster {} knows node {} by directory {}, but {} has an empty disk, directory {}. It has "
        "lost its votes and its log, so it cannot rejoin with the same identity. Mount its old "
        "disk again, or if that is lost, run `kvorumctl quorum replace-disk --node-id {}`",
        initialized.state.cluster_id(), member.node_id(), known->directory_id(), member.endpoint,
        member.state.self().directory_id(), member.node_id()));
  }
  return std::nullopt;
}

// The members that are initialized must be one cluster; who is not must be meant to be one of it.
Result<v1::InitializeRequest> ResumeCluster(const std::vector<Member>& members,
                                            const Member& initialized,
                                            const std::string& cluster_id) {
  const v1::DescribeNodeResponse& cluster = initialized.state;
  if (!cluster_id.empty() && cluster_id != cluster.cluster_id()) {
    return Refuse(Format("{} belongs to cluster {}, not to {}: nothing was changed",
                         initialized.endpoint, cluster.cluster_id(), cluster_id));
  }
  for (const Member& member : members) {
    if (!member.state.initialized()) {
      if (std::optional<CallError> error = CheckBelongs(member, initialized)) {
        return *std::move(error);
      }
    } else if (member.state.generation() != cluster.generation() ||
               member.state.cluster_id() != cluster.cluster_id()) {
      return Refuse(
          Format("{} belongs to generation {:016x} of cluster {}, {} to generation {:016x} of {}: "
                 "they are two clusters. List the controllers of only one in --endpoints",
                 initialized.endpoint, cluster.generation(), cluster.cluster_id(), member.endpoint,
                 member.state.generation(), member.state.cluster_id()));
    }
  }
  v1::InitializeRequest request;
  request.set_cluster_id(cluster.cluster_id());
  *request.mutable_voters() = cluster.initial_voters();
  return request;
}

Result<v1::InitializeRequest> Plan(const std::vector<Member>& members,
                                   const std::string& cluster_id) {
  const auto initialized = std::find_if(members.begin(), members.end(), [](const Member& member) {
    return member.state.initialized();
  });
  return initialized == members.end() ? NewCluster(members, cluster_id)
                                      : ResumeCluster(members, *initialized, cluster_id);
}

// Whether that member would be initialized, and finds the others; nullopt: yes.
std::optional<CallError> CheckMember(const CommandContext& context, const std::string& endpoint,
                                     const v1::InitializeRequest& request) {
  const auto answer = AskNode(context, endpoint, &Stub::CheckInitialize, request, context.timeout);
  return answer.ok() ? std::nullopt : std::optional(answer.error());
}

// The cluster is there from now on, whether somebody leads it yet or not.
ExitCode ReportNoLeader(const CommandContext& context, const std::string& cluster_id) {
  const QuorumReport report = AskControllers(context);
  context.err << Format(
      "error: cluster {} is initialized, but has no leader yet. Do not initialize it again\n"
      "{}\n",
      cluster_id, Verdict(report));
  return ExitCode::kUnhealthy;
}

// For a cluster that all of the controllers belong to already.
ExitCode ReportExisting(const CommandContext& context, const v1::DescribeNodeResponse& cluster,
                        const InitArgs& args) {
  if (!args.is_if_needed) {
    return context.Fail(
        Refuse(Format("cluster {} is initialized already on all of these controllers. Run "
                      "`kvorumctl status` to check its health",
                      cluster.cluster_id())));
  }
  if (context.json()) {
    v1::InitializeResponse existing;
    existing.set_cluster_id(cluster.cluster_id());
    existing.set_generation(cluster.generation());
    return context.PrintJson(existing);
  }
  context.out << Format("cluster {} is initialized already: nothing was changed\n",
                        cluster.cluster_id());
  return ExitCode::kOk;
}

ExitCode Init(const CommandContext& context, const InitArgs& args) {
  const Result<std::vector<Member>> members = FindMembers(context);
  if (!members.ok()) {
    return context.Fail(members.error());
  }
  const Result<v1::InitializeRequest> request = Plan(*members, args.cluster_id);
  if (!request.ok()) {
    return context.Fail(request.error());
  }
  if (std::all_of(members->begin(), members->end(),
                  [](const Member& member) { return member.state.initialized(); })) {
    return ReportExisting(context, members->front().state, args);
  }
  if (const std::optional<CallError> error = AwaitAgreement(
          context, context.endpoints->configured(),
          [&](const std::string& endpoint) { return CheckMember(context, endpoint, *request); })) {
    return context.Fail(*error);
  }
  v1::InitializeResponse accepted;
  for (const Member& member : *members) {
    if (member.state.initialized()) {
      continue;
    }
    const auto answer = AskNode(context, member.endpoint, &Stub::Initialize, *request,
                                context.timeout, NodeWork::kFormat);
    if (!answer.ok()) {
      CallError error = answer.error();
      error.message += ". Run the same command again to resume";
      return context.Fail(error);
    }
    accepted = *answer;
  }
  // A linearizable read is answered as soon as somebody leads.
  const auto leads = context.client->ListBrokers({});
  if (!leads.ok()) {
    return ReportNoLeader(context, accepted.cluster_id());
  }
  AwaitVoters(context);
  if (context.json()) {
    return context.PrintJson(accepted);
  }
  context.out << Format("cluster {} has {} voters; node {} leads\n", accepted.cluster_id(),
                        request->voters_size(), leads->header().leader_id());
  return ExitCode::kOk;
}

std::string StateText(const v1::DescribeNodeResponse& state) {
  switch (state.birth()) {
    case v1::BIRTH_STATE_UNBORN:
      return DiskStateText(v1::DISK_STATE_UNBORN);
    case v1::BIRTH_STATE_FORGOTTEN:
      return DiskStateText(v1::DISK_STATE_FORGOTTEN);
    default:
      return state.initialized() ? "initialized" : "waiting";
  }
}

ExitCode Describe(const CommandContext& context) {
  Table table({"CONTROLLER", ">NODE", "STATE", "CLUSTER", "DIRECTORY", "FOR-CONTROLLERS"});
  ExitCode exit_code = ExitCode::kOk;
  std::string advice;
  for (const std::string& endpoint : context.endpoints->configured()) {
    const auto state =
        AskNode(context, endpoint, &Stub::DescribeNode, v1::DescribeNodeRequest(), context.timeout);
    if (!state.ok()) {
      exit_code = context.Fail(state.error());
      continue;
    }
    if (context.json()) {
      context.out << ToJson(*state, /*on_one_line=*/true) << "\n";
      continue;
    }
    const v1::ClusterVoter& self = state->self();
    table.Add(
        {endpoint, Format("{}", self.node_id()), StateText(*state),
         state->initialized() ? state->cluster_id() : "-", self.directory_id(),
         Format("{}:{}", self.controller_endpoint().host(), self.controller_endpoint().port())});
    advice += state->advice().empty() ? "" : Format("{}: {}\n", endpoint, state->advice());
  }
  if (!context.json()) {
    table.Print(context.out);
    context.out << advice;
  }
  return exit_code;
}

}  // namespace

void AddClusterCommands(CLI::App& app, CommandContext& context) {
  CLI::App* cluster = app.add_subcommand("cluster", "Create, restore and describe a cluster");
  cluster->require_subcommand(1);
  CLI::App* init = cluster->add_subcommand("init",
                                           "Create a cluster from the controllers in --endpoints, "
                                           "which must have empty data directories. Waits "
                                           "for them for at most --timeout");
  const auto args = std::make_shared<InitArgs>();
  init->add_option("--cluster-id", args->cluster_id,
                   "Set the cluster id: [A-Za-z0-9_.+/=()-]{1,64} (default: random)");
  init->add_flag("--if-needed,--if-not-exists", args->is_if_needed,
                 "Succeed if the cluster already exists");
  init->callback(
      [&context, args] { context.action = [&context, args] { return Init(context, *args); }; });
  CLI::App* describe =
      cluster->add_subcommand("describe", "Show the identity of each controller in --endpoints");
  describe->callback([&context] { context.action = [&context] { return Describe(context); }; });
}

}  // namespace kvorum::client::cli
