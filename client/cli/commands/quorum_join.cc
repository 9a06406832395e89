#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/cli/agreement.h"
#include "client/cli/cli.h"
#include "client/cli/commands/quorum_change.h"
#include "client/cli/commands/quorum_report.h"
#include "client/cli/node_call.h"
#include "client/common/text/address_text.h"

namespace kvorum::client::cli {
namespace {

using std::chrono::milliseconds;
using SteadyClock = std::chrono::steady_clock;

// A disk is not considered lost if it was in contact with the leader within this time.
constexpr milliseconds kHeardLately{10'000};
// A replica counts as in sync if it was caught up within this time.
constexpr milliseconds kCaughtUpLately{2'000};
// The polling interval while a replica catches up.
constexpr milliseconds kLookPause{200};
// The timeout for identifying one of several candidate controllers.
constexpr milliseconds kWhoTimeout{2'000};

constexpr char kGoesOn[] = ". Run the same command again to resume";
constexpr char kStartOthers[] =
    ". Start the other controllers first. If their disks are permanently lost, run `kvorumd "
    "recover inspect` on the remaining ones";

struct JoinArgs {
  VoterArgs voter;
  std::string at;  // the controller's client endpoint; searched for if empty
};

// A controller that is to become a voter.
struct Newcomer {
  std::string endpoint;
  v1::DescribeNodeResponse state;

  const std::string& directory_id() const { return state.self().directory_id(); }
};

CallError Objection(std::string message) {
  return LocalError(grpc::StatusCode::FAILED_PRECONDITION, std::move(message));
}

template <typename Replicas>
const v1::ReplicaStatus* FindNode(const Replicas& replicas, int32_t node_id) {
  const auto found = std::find_if(replicas.begin(), replicas.end(),
                                  [&](const auto& r) { return r.node_id() == node_id; });
  return found == replicas.end() ? nullptr : &*found;
}

template <typename Replicas>
const v1::ReplicaStatus* FindDisk(const Replicas& replicas, const std::string& directory_id) {
  const auto found = std::find_if(replicas.begin(), replicas.end(),
                                  [&](const auto& r) { return r.directory_id() == directory_id; });
  return found == replicas.end() ? nullptr : &*found;
}

// Returns the endpoints at which the controller with `node_id` may be listening.
std::vector<std::string> PlacesOf(const CommandContext& context,
                                  const v1::DescribeQuorumResponse& quorum, int32_t node_id) {
  std::vector<std::string> places;
  const auto add = [&places](const std::string& endpoint) {
    if (!endpoint.empty() && std::find(places.begin(), places.end(), endpoint) == places.end()) {
      places.push_back(endpoint);
    }
  };
  for (const auto* replicas : {&quorum.voters(), &quorum.observers()}) {
    if (const v1::ReplicaStatus* known = FindNode(*replicas, node_id)) {
      add(known->client_endpoint());
    }
  }
  for (const std::string& endpoint : context.endpoints->configured()) {
    add(endpoint);
  }
  return places;
}

// Returns the leader's view of the quorum, and waits for an election for at most the timeout.
Result<v1::DescribeQuorumResponse> AwaitLeader(const CommandContext& context) {
  const auto deadline = SteadyClock::now() + context.timeout;
  for (bool is_first = true;; is_first = false) {
    Result<v1::DescribeQuorumResponse> quorum = AskLeader(context);
    const auto next = SteadyClock::now() + kLookPause;
    if (quorum.ok() || quorum.error().reason != v1::LEADER_NOT_AVAILABLE || next >= deadline) {
      return quorum;
    }
    if (is_first && !context.json()) {
      context.err << "waiting: no leader answers\n";
    }
    context.endpoints->Pause(next);
  }
}

// Asks each candidate endpoint once. Sets `is_somebody_silent` if one of them does not answer.
Result<Newcomer> LookForNewcomer(const CommandContext& context,
                                 const v1::DescribeQuorumResponse& quorum, const JoinArgs& args,
                                 bool& is_somebody_silent) {
  const int32_t node_id = args.voter.node_id;
  if (!args.at.empty()) {
    auto state = AskNode(context, args.at, &v1::ClusterService::Stub::DescribeNode,
                         v1::DescribeNodeRequest(), context.timeout);
    if (!state.ok()) {
      is_somebody_silent = IsUnanswered(state.error());
      return state.error();
    }
    if (state->self().node_id() != node_id) {
      return Objection(Format("{} is node {}, not node {}: nothing was changed", args.at,
                              state->self().node_id(), node_id));
    }
    return Newcomer{args.at, *std::move(state)};
  }
  for (const std::string& endpoint : PlacesOf(context, quorum, node_id)) {
    auto state = AskNode(context, endpoint, &v1::ClusterService::Stub::DescribeNode,
                         v1::DescribeNodeRequest(), std::min(context.timeout, kWhoTimeout));
    if (state.ok() && state->self().node_id() == node_id) {
      return Newcomer{endpoint, *std::move(state)};
    }
    is_somebody_silent = is_somebody_silent || (!state.ok() && IsUnanswered(state.error()));
  }
  return Objection(
      Format("cannot find a controller with node id {0}. Start it on its empty disk (`kvorumd run "
             "--node-id {0} …`), and pass the host:port of its client-listener with --at",
             node_id));
}

// Finds the new controller, and retries while an endpoint does not answer. A controller does not
// listen while it starts, or while it switches from waiting for a cluster to serving.
Result<Newcomer> FindNewcomer(const CommandContext& context,
                              const v1::DescribeQuorumResponse& quorum, const JoinArgs& args) {
  const auto deadline = SteadyClock::now() + context.timeout;
  for (bool is_first = true;; is_first = false) {
    bool is_somebody_silent = false;
    Result<Newcomer> newcomer = LookForNewcomer(context, quorum, args, is_somebody_silent);
    if (newcomer.ok() && newcomer->state.has_kraft_directory() && !newcomer->state.initialized()) {
      // A controller on Kafka's files joins automatically.
      newcomer = Objection(
          Format("{} has not joined yet: {}", newcomer->endpoint, newcomer->state.advice()));
      is_somebody_silent = true;
    }
    const auto next = SteadyClock::now() + kLookPause;
    if (newcomer.ok() || !is_somebody_silent || next >= deadline) {
      return newcomer;
    }
    if (is_first) {
      context.err << Format("waiting: node {} does not answer yet\n", args.voter.node_id);
    }
    context.endpoints->Pause(next);
  }
}

// Joins a controller with an empty data directory to the cluster.
std::optional<CallError> TellCluster(const CommandContext& context,
                                     const v1::DescribeQuorumResponse& quorum,
                                     const Newcomer& newcomer) {
  const v1::ResponseHeader& header = quorum.header();
  const v1::DescribeNodeResponse& state = newcomer.state;
  if (state.initialized() && state.cluster_id() == header.cluster_id() &&
      state.generation() == header.committed().generation()) {
    return std::nullopt;
  }
  v1::JoinRequest request;
  request.set_cluster_id(header.cluster_id());
  request.set_generation(header.committed().generation());
  for (const v1::ReplicaStatus& voter : quorum.voters()) {
    if (voter.node_id() != state.self().node_id()) {
      *request.add_controllers() = voter.controller_endpoint();
    }
  }
  const auto joined = AskNode(context, newcomer.endpoint, &v1::ClusterService::Stub::Join, request,
                              context.timeout, NodeWork::kFormat);
  if (joined.ok()) {
    context.err << Format("node {} joins cluster {} with disk {}\n", state.self().node_id(),
                          header.cluster_id(), joined->self().directory_id());
    return std::nullopt;
  }
  return joined.error();
}

// Describes how far the new controller has come. `replica` is the leader's view of it, or null.
std::string ProgressText(const CommandContext& context, const Newcomer& newcomer,
                         const v1::DescribeQuorumResponse& quorum,
                         const v1::ReplicaStatus* replica) {
  const int32_t node_id = newcomer.state.self().node_id();
  const auto own = AskAtOnce(context, {newcomer.endpoint}).front().answer;
  if (own.has_value() && own->snapshot_copy().total_bytes() > 0) {
    constexpr int64_t kMiB = 1 << 20;
    constexpr int64_t kStepPercent = 5;  // limits the number of lines
    const v1::SnapshotCopyProgress& copy = own->snapshot_copy();
    const int64_t percent = 100 * copy.copied_bytes() / copy.total_bytes();
    return Format("node {} has copied {}% of the leader's snapshot of {} MiB", node_id,
                  percent - percent % kStepPercent, (copy.total_bytes() + kMiB - 1) / kMiB);
  }
  if (replica != nullptr && replica->loading()) {
    return Format("node {} is loading the metadata", node_id);
  }
  return Format("node {} has replicated {} of {} log records", node_id,
                replica == nullptr ? 0 : std::max<int64_t>(0, replica->log_end_offset()),
                quorum.log_end_offset());
}

// Waits until the leader reports the replica as caught up. `replicas` selects the observers or the
// voters.
template <typename Replicas>
std::optional<CallError> AwaitCaughtUp(const CommandContext& context, const Newcomer& newcomer,
                                       const Replicas& (v1::DescribeQuorumResponse::*replicas)()
                                           const) {
  const auto deadline = SteadyClock::now() + context.timeout;
  std::string shown;
  while (true) {
    const Result<v1::DescribeQuorumResponse> quorum = AskLeader(context);
    std::string text = quorum.ok() ? "" : ToText(quorum.error());
    if (quorum.ok()) {
      const v1::ReplicaStatus* replica = FindDisk(((*quorum).*replicas)(), newcomer.directory_id());
      if (replica == nullptr) {  // the leader may have promoted it automatically
        replica = FindDisk(quorum->voters(), newcomer.directory_id());
      }
      const int64_t age = replica == nullptr ? -1 : replica->last_caught_up_age_ms();
      if (age >= 0 && age < kCaughtUpLately.count() && !replica->loading()) {
        return std::nullopt;
      }
      text = ProgressText(context, newcomer, *quorum, replica);
    }
    if (SteadyClock::now() + kLookPause >= deadline) {
      return LocalError(
          grpc::StatusCode::DEADLINE_EXCEEDED,
          text + "; it continues to catch up in the background. Use --timeout 10m to wait longer");
    }
    if (text != shown) {
      context.err << "waiting: " << text << "\n";
      shown = text;
    }
    context.endpoints->Pause(std::chrono::steady_clock::now() + kLookPause);
  }
}

// Makes the leader confirm its majority with a linearizable read. The leader's own check of a
// removal is not enough, because it still counts a voter that crashed a moment ago.
std::optional<CallError> ConfirmMajority(const CommandContext& context) {
  const auto read = context.client->DescribeFeatures(
      {}, CallOptions{context.timeout, context.endpoints->Preferred()});
  if (read.ok()) {
    return std::nullopt;
  }
  CallError error = read.error();
  error.message += ". No majority confirms the leader, and nothing was changed";
  error.message += kStartOthers;
  return error;
}

// Checks that the old disk can be removed. It must have had no recent contact with the leader,
// unless --yes is given, and the remaining voters must be able to form a majority.
std::optional<CallError> CheckLost(const CommandContext& context, const v1::ReplicaStatus& lost,
                                   const VoterArgs& args) {
  const int64_t age = lost.last_fetch_age_ms();
  if (age >= 0 && age < kHeardLately.count() && !args.yes && !args.dry_run) {
    return Objection(
        Format("the disk {} of node {} was in contact with the leader {} ago, so it may not be "
               "lost. To replace it anyway, add --yes",
               lost.directory_id(), args.node_id, AgeText(age)));
  }
  VoterArgs check = args;
  check.directory_id = lost.directory_id();
  check.dry_run = true;
  const Result<v1::RemoveVoterResponse> answer = RemoveVoter(context, check);
  if (answer.ok() || answer.error().reason == v1::VOTER_NOT_FOUND) {
    return ConfirmMajority(context);
  }
  CallError error = answer.error();
  if (error.reason == v1::QUORUM_AT_RISK) {
    error.message += kStartOthers;
  }
  return error;
}

ExitCode FailMidway(const CommandContext& context, CallError error) {
  error.message += kGoesOn;
  return context.Fail(error);
}

ExitCode SayIsVoter(const CommandContext& context, const v1::DescribeQuorumResponse& quorum,
                    const Newcomer& newcomer);

// Adds a running controller as a voter. This is the last step of add-voter and replace-disk.
ExitCode MakeVoter(const CommandContext& context, const Newcomer& newcomer, VoterArgs args) {
  args.directory_id = newcomer.directory_id();
  if (args.endpoint.empty()) {
    const v1::Endpoint& own = newcomer.state.self().controller_endpoint();
    args.endpoint = JoinHostPort(own.host(), own.port());
  }
  const Result<v1::AddVoterResponse> added = AddVoter(context, args);
  if (!added.ok() && added.error().reason == v1::DUPLICATE_VOTER) {
    if (const auto quorum = AskLeader(context);
        quorum.ok() && FindDisk(quorum->voters(), args.directory_id) != nullptr) {
      return SayIsVoter(context, *quorum, newcomer);
    }
  }
  if (!added.ok()) {
    return FailMidway(context, added.error());
  }
  if (!args.dry_run) {
    if (const auto error = AwaitCaughtUp(context, newcomer, &v1::DescribeQuorumResponse::voters)) {
      return FailMidway(context, *error);
    }
  }
  if (context.json()) {
    return context.PrintJson(*added);
  }
  PrintQuorum(context,
              args.dry_run ? "nothing was changed; this would be the quorum"
                           : Format("node {} is a voter", args.node_id),
              added->quorum());
  return ExitCode::kOk;
}

// Returns the quorum with the new controller's directory as a voter and the other voters unchanged.
v1::AddVoterResponse WithNewcomer(const v1::DescribeQuorumResponse& quorum,
                                  const Newcomer& newcomer) {
  const v1::ClusterVoter& self = newcomer.state.self();
  v1::AddVoterResponse response;
  *response.mutable_header() = quorum.header();
  v1::QuorumView& view = *response.mutable_quorum();
  const auto add = [&view](const auto& voter) {
    v1::QuorumVoter& added = *view.add_voters();
    added.set_node_id(voter.node_id());
    added.set_directory_id(voter.directory_id());
    *added.mutable_controller_endpoint() = voter.controller_endpoint();
  };
  for (const v1::ReplicaStatus& voter : quorum.voters()) {
    if (voter.node_id() != self.node_id()) {
      add(voter);
    }
  }
  add(self);
  view.set_majority(view.voters_size() / 2 + 1);
  view.set_fault_tolerance(view.voters_size() - view.majority());
  return response;
}

ExitCode SayIsVoter(const CommandContext& context, const v1::DescribeQuorumResponse& quorum,
                    const Newcomer& newcomer) {
  if (context.json()) {
    return context.PrintJson(WithNewcomer(quorum, newcomer));
  }
  context.out << Format("node {} is a voter with the disk that it runs on, {}: nothing to do\n",
                        newcomer.state.self().node_id(), newcomer.directory_id());
  return ExitCode::kOk;
}

// Prints the steps of a dry run. `lost` is the voter to replace, or null if there is none.
ExitCode ShowSteps(const CommandContext& context, const v1::DescribeQuorumResponse& quorum,
                   const Newcomer& newcomer, const v1::ReplicaStatus* lost) {
  const v1::AddVoterResponse result = WithNewcomer(quorum, newcomer);
  if (context.json()) {
    return context.PrintJson(result);
  }
  const int32_t node_id = newcomer.state.self().node_id();
  context.out << Format("- node {} at {} joins as an observer with disk {}\n", node_id,
                        newcomer.endpoint, newcomer.directory_id());
  if (lost != nullptr) {
    const int left = quorum.voters_size() - 1;
    context.out << Format(
        "- its disk {} is removed from the quorum: {} remain, and {} of them are needed\n",
        lost->directory_id(), left, left / 2 + 1);
  }
  context.out << Format("- node {} becomes a voter with disk {}\n", node_id,
                        newcomer.directory_id());
  PrintQuorum(context, "nothing was changed; after these steps this would be the quorum",
              result.quorum());
  return ExitCode::kOk;
}

// Replaces a voter's directory. Each step is derived from the cluster's state, so the command can
// resume after an interruption. The removal and the addition are separate changes, because
// otherwise the old and new voter sets could have disjoint majorities.
ExitCode ReplaceDisk(const CommandContext& context, const JoinArgs& args) {
  const Result<v1::DescribeQuorumResponse> quorum = AwaitLeader(context);
  if (!quorum.ok()) {
    return context.Fail(quorum.error());
  }
  const Result<Newcomer> newcomer = FindNewcomer(context, *quorum, args);
  if (!newcomer.ok()) {
    return context.Fail(newcomer.error());
  }
  const v1::ReplicaStatus* lost = FindNode(quorum->voters(), args.voter.node_id);
  if (lost != nullptr && lost->directory_id() == newcomer->directory_id()) {
    return SayIsVoter(context, *quorum, *newcomer);
  }
  if (lost != nullptr) {
    if (const auto error = CheckLost(context, *lost, args.voter)) {
      return context.Fail(*error);
    }
  }
  if (args.voter.dry_run) {
    return ShowSteps(context, *quorum, *newcomer, lost);
  }
  if (const auto error = TellCluster(context, *quorum, *newcomer)) {
    return context.Fail(*error);
  }
  if (lost != nullptr) {
    if (const auto error =
            AwaitCaughtUp(context, *newcomer, &v1::DescribeQuorumResponse::observers)) {
      return FailMidway(context, *error);
    }
    VoterArgs removal = args.voter;
    removal.directory_id = lost->directory_id();
    const Result<v1::RemoveVoterResponse> removed = RemoveVoter(context, removal);
    if (!removed.ok() && removed.error().reason != v1::VOTER_NOT_FOUND) {
      return FailMidway(context, removed.error());
    }
    context.err << Format("removed the lost disk of node {} from the quorum\n", args.voter.node_id);
  }
  return MakeVoter(context, *newcomer, args.voter);
}

}  // namespace

ExitCode AddWaitingVoter(const CommandContext& context, const VoterArgs& voter,
                         const std::string& at) {
  const Result<v1::DescribeQuorumResponse> quorum = AwaitLeader(context);
  if (!quorum.ok()) {
    return context.Fail(quorum.error());
  }
  const Result<Newcomer> newcomer = FindNewcomer(context, *quorum, {voter, at});
  if (!newcomer.ok()) {
    return context.Fail(newcomer.error());
  }
  if (const v1::ReplicaStatus* known = FindNode(quorum->voters(), voter.node_id)) {
    return known->directory_id() == newcomer->directory_id()
               ? SayIsVoter(context, *quorum, *newcomer)
               : context.Fail(Objection(Format(
                     "node {0} is a voter with another disk, {1}. If that is lost: `kvorumctl "
                     "quorum replace-disk --node-id {0}`",
                     voter.node_id, known->directory_id())));
  }
  if (voter.dry_run && !newcomer->state.initialized()) {
    return ShowSteps(context, *quorum, *newcomer, nullptr);
  }
  if (const auto error = TellCluster(context, *quorum, *newcomer)) {
    return context.Fail(*error);
  }
  return MakeVoter(context, *newcomer, voter);
}

void AddQuorumJoinCommands(CLI::App& quorum, CommandContext& context) {
  const auto args = std::make_shared<JoinArgs>();
  CLI::App* replace =
      quorum.add_subcommand("replace-disk",
                            "Replace a voter's lost data directory with the empty one that it now "
                            "runs on. Run it again to resume after an interruption");
  replace->add_option("ID,--node-id,--id", args->voter.node_id, "Specify the controller's node id")
      ->required();
  replace->add_option("--at", args->at,
                      "Contact the controller at this client-listener (default: its previous "
                      "address, or one in --endpoints)");
  replace->add_flag("--dry-run,--validate-only", args->voter.dry_run,
                    "Run all checks and show the steps without changing anything");
  replace->add_flag(
      "--yes", args->voter.yes,
      "Proceed even if the old disk was in contact with the leader in the last 10 seconds");
  replace->callback([&context, args] {
    context.action = [&context, args] { return ReplaceDisk(context, *args); };
  });
}

}  // namespace kvorum::client::cli
