#include "client/cli/commands/quorum_change.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <memory>
#include <optional>
#include <string>

#include "client/cli/cli.h"
#include "client/common/text/address_text.h"

namespace kvorum::client::cli {

void PrintQuorum(const CommandContext& context, const std::string& what,
                 const v1::QuorumView& quorum) {
  context.out << Format("{}: {} voters, {} needed, fault tolerance {}\n", what,
                        quorum.voters_size(), quorum.majority(), quorum.fault_tolerance());
  Table table({"NODE", "CONTROLLER", "DIRECTORY"});
  for (const v1::QuorumVoter& voter : quorum.voters()) {
    table.Add(
        {Format("{}", voter.node_id()),
         Format("{}:{}", voter.controller_endpoint().host(), voter.controller_endpoint().port()),
         voter.directory_id()});
  }
  table.Print(context.out);
}

Result<v1::DescribeQuorumResponse> AskLeader(const CommandContext& context) {
  Result<v1::DescribeQuorumResponse> quorum = context.client->DescribeQuorumOfLeader();
  if (quorum.ok() && quorum->header().node_id() != quorum->header().leader_id()) {
    CallError error =
        LocalError(grpc::StatusCode::UNAVAILABLE,
                   Format("no leader answers. A majority of the {} voters must run before the "
                          "quorum can be changed. If a majority of the disks is permanently lost, "
                          "run `kvorumd recover inspect` on the others",
                          quorum->voters_size()));
    error.reason = v1::LEADER_NOT_AVAILABLE;
    return error;
  }
  return quorum;
}

namespace {

using Clock = std::chrono::steady_clock;
using std::chrono::milliseconds;

// Between two looks at a node that catches up, or at a change that is under way.
constexpr milliseconds kLook{250};
// The time that an attempt needs to end with VOTER_UNREACHABLE instead of a timeout.
constexpr milliseconds kDialTime{3'000};

struct AddArgs {
  VoterArgs voter;
  std::string at;  // client endpoint of a controller on an empty directory
};

// What an answer must be waited for, asking again: nothing was done.
bool IsWorthWaiting(const CallError& error) {
  return error.reason == v1::VOTER_NOT_CAUGHT_UP || error.reason == v1::VOTER_CHANGE_PENDING ||
         error.reason == v1::NOT_CONTROLLER || error.reason == v1::LEADER_NOT_AVAILABLE;
}

// The replica of that node in `replicas`, of several disks of it the one heard last; nullptr: none.
template <typename Replicas>
const v1::ReplicaStatus* FindReplica(const Replicas& replicas, const VoterArgs& args) {
  const v1::ReplicaStatus* found = nullptr;
  for (const v1::ReplicaStatus& replica : replicas) {
    const bool is_wanted =
        replica.node_id() == args.node_id &&
        (args.directory_id.empty() || replica.directory_id() == args.directory_id);
    // A disk that was replaced is remembered for a while.
    const bool is_newer = found == nullptr || found->last_fetch_age_ms() < 0 ||
                          (replica.last_fetch_age_ms() >= 0 &&
                           replica.last_fetch_age_ms() < found->last_fetch_age_ms());
    found = is_wanted && is_newer ? &replica : found;
  }
  return found;
}

template <typename Response>
ExitCode Report(const CommandContext& context, const VoterArgs& args, const std::string& done,
                const Response& response) {
  if (context.json()) {
    return context.PrintJson(response);
  }
  PrintQuorum(context, args.dry_run ? "nothing was changed; this would be the quorum" : done,
              response.quorum());
  return ExitCode::kOk;
}

ExitCode UsageFailure(const CommandContext& context, const std::string& message) {
  context.err << "error: " << message << "\n";
  return ExitCode::kUsage;
}

// Asks the leader for the change, again and again while it is only a matter of time.
// `call(endpoint, timeout)` asks once; `progress` says how far it is.
// With `awaits_voter`, it also waits for a voter that the leader cannot reach.
template <typename Response, typename Call, typename Progress>
Result<Response> AskUntilDone(const CommandContext& context, const Call& call,
                              const Progress& progress, bool awaits_voter = false) {
  const Clock::time_point deadline = Clock::now() + context.timeout;
  // The leader may still know a controller that has just started as down, or at its old address.
  int dials_left = 4;
  std::string shown;
  while (true) {
    const Result<v1::DescribeQuorumResponse> quorum = AskLeader(context);
    const auto left = std::chrono::duration_cast<milliseconds>(deadline - Clock::now());
    // Where the leader has just answered, whatever address it names.
    Result<Response> answer = quorum.ok()
                                  ? call(*quorum, CallOptions{std::max(left, milliseconds(1)),
                                                              context.endpoints->Preferred()})
                                  : quorum.error();
    if (answer.ok() || Clock::now() + kLook >= deadline) {
      return answer;
    }
    const bool is_unreachable = answer.error().reason == v1::VOTER_UNREACHABLE;
    const bool keeps_dialing = awaits_voter && Clock::now() + kDialTime < deadline;
    if (is_unreachable ? --dials_left <= 0 && !keeps_dialing : !IsWorthWaiting(answer.error())) {
      return answer;
    }
    const std::string text =
        quorum.ok() ? progress(*quorum, answer.error()) : "waiting: no leader answers";
    if (text != shown) {
      context.err << text << "\n";
      shown = text;
    }
    context.endpoints->Pause(Clock::now() + kLook);
  }
}

std::string WaitingText(const v1::DescribeQuorumResponse&, const CallError& error) {
  return "waiting: " + ToText(error);
}

std::string CatchUpText(const VoterArgs& args, const v1::DescribeQuorumResponse& quorum,
                        const CallError& error) {
  const v1::ReplicaStatus* replica = FindReplica(quorum.observers(), args);
  if (error.reason != v1::VOTER_NOT_CAUGHT_UP) {
    return WaitingText(quorum, error);
  }
  if (replica == nullptr) {
    return Format("waiting: node {} has not contacted the leader yet", args.node_id);
  }
  return Format("waiting: node {} has replicated {} of {} log records", args.node_id,
                CountText(std::max<int64_t>(0, replica->log_end_offset())),
                quorum.log_end_offset());
}

std::optional<v1::Endpoint> ParseEndpoint(const std::string& text) {
  const AddressParts parts = SplitHostPort(text);
  v1::Endpoint endpoint;
  uint32_t port = 0;
  if (!parts.port.has_value() || parts.host.empty()) {
    return std::nullopt;
  }
  const char* const last = text.data() + text.size();
  const auto [end, error] = std::from_chars(parts.port->data(), last, port);
  if (error != std::errc() || end != last) {
    return std::nullopt;
  }
  endpoint.set_host(std::string(parts.host));
  endpoint.set_port(port);
  return endpoint;
}

ExitCode BadEndpoint(const CommandContext& context, const VoterArgs& args) {
  return UsageFailure(
      context,
      Format("--controller-endpoint {}: use the host:port of the node's controller-listener",
             args.endpoint));
}

CallError NoVoter(const VoterArgs& args) {
  CallError error =
      LocalError(grpc::StatusCode::NOT_FOUND, Format("node {} is not a voter", args.node_id));
  error.reason = v1::VOTER_NOT_FOUND;
  return error;
}

CallError NotHeard(const VoterArgs& args) {
  CallError error = LocalError(
      grpc::StatusCode::FAILED_PRECONDITION,
      Format("the leader has no contact with an observer with node id {}. Check that it is running "
             "and has this quorum's controllers in quorum-bootstrap-servers. Use --at if its data "
             "directory is empty, or identify the directory with --directory-id",
             args.node_id));
  error.reason = v1::VOTER_NOT_CAUGHT_UP;
  return error;
}

ExitCode RunAddVoter(const CommandContext& context, const AddArgs& args) {
  if (!args.voter.endpoint.empty() && !ParseEndpoint(args.voter.endpoint).has_value()) {
    return BadEndpoint(context, args.voter);
  }
  if (!args.at.empty()) {
    return AddWaitingVoter(context, args.voter, args.at);
  }
  if (args.voter.endpoint.empty()) {
    return UsageFailure(context,
                        "add-voter needs --at with the client-listener of a controller on an empty "
                        "directory, or --controller-endpoint of an observer");
  }
  const Result<v1::AddVoterResponse> answer = AddVoter(context, args.voter);
  return answer.ok() ? Report(context, args.voter, Format("node {} is a voter", args.voter.node_id),
                              *answer)
                     : context.Fail(answer.error());
}

ExitCode RunRemoveVoter(const CommandContext& context, VoterArgs args) {
  const bool is_asking = !args.dry_run && !args.yes;
  args.dry_run = args.dry_run || is_asking;
  const Result<v1::RemoveVoterResponse> answer = RemoveVoter(context, args);
  if (!answer.ok()) {
    return context.Fail(answer.error());
  }
  const ExitCode code =
      Report(context, args, Format("node {} is no longer a voter", args.node_id), *answer);
  return is_asking ? UsageFailure(context, "add --yes to remove the voter") : code;
}

ExitCode UpdateVoter(const CommandContext& context, const VoterArgs& args) {
  const std::optional<v1::Endpoint> endpoint = ParseEndpoint(args.endpoint);
  if (!endpoint.has_value()) {
    return BadEndpoint(context, args);
  }
  v1::UpdateVoterRequest request;
  request.mutable_voter()->set_node_id(args.node_id);
  request.mutable_voter()->set_directory_id(args.directory_id);
  *request.mutable_voter()->mutable_controller_endpoint() = *endpoint;
  request.set_validate_only(args.dry_run);
  const auto call = [&](const v1::DescribeQuorumResponse& quorum,
                        const CallOptions& options) -> Result<v1::UpdateVoterResponse> {
    if (args.directory_id.empty()) {
      const v1::ReplicaStatus* replica = FindReplica(quorum.voters(), args);
      if (replica == nullptr) {
        return NoVoter(args);
      }
      request.mutable_voter()->set_directory_id(replica->directory_id());
    }
    return context.client->UpdateVoter(request, options);
  };
  const Result<v1::UpdateVoterResponse> answer =
      AskUntilDone<v1::UpdateVoterResponse>(context, call, WaitingText);
  return answer.ok()
             ? Report(context, args,
                      Format("node {} is reached at {}", args.node_id, args.endpoint), *answer)
             : context.Fail(answer.error());
}

ExitCode TransferLeadership(const CommandContext& context, const VoterArgs& args) {
  v1::TransferLeadershipRequest request;
  request.set_node_id(args.node_id);
  request.set_validate_only(args.dry_run);
  const auto call = [&](const v1::DescribeQuorumResponse&, const CallOptions& options) {
    return context.client->TransferLeadership(request, options);
  };
  const Result<v1::TransferLeadershipResponse> answer =
      AskUntilDone<v1::TransferLeadershipResponse>(context, call, WaitingText);
  return answer.ok() ? Report(context, args, Format("node {} leads", args.node_id), *answer)
                     : context.Fail(answer.error());
}

CLI::App* AddVerb(CLI::App& quorum, const std::string& name, const std::string& help,
                  VoterArgs* args) {
  CLI::App* verb = quorum.add_subcommand(name, help);
  verb->add_option("ID,--node-id,--id", args->node_id, "Specify the controller's node id")
      ->required();
  verb->add_flag("--dry-run,--validate-only", args->dry_run,
                 "Run all checks and show the resulting quorum without changing anything");
  return verb;
}

}  // namespace

Result<v1::AddVoterResponse> AddVoter(const CommandContext& context, const VoterArgs& args) {
  v1::AddVoterRequest request;
  request.mutable_voter()->set_node_id(args.node_id);
  request.mutable_voter()->set_directory_id(args.directory_id);
  *request.mutable_voter()->mutable_controller_endpoint() =
      ParseEndpoint(args.endpoint).value_or(v1::Endpoint());
  request.set_validate_only(args.dry_run);
  const auto call = [&](const v1::DescribeQuorumResponse& quorum,
                        const CallOptions& options) -> Result<v1::AddVoterResponse> {
    if (args.directory_id.empty()) {
      const v1::ReplicaStatus* replica = FindReplica(quorum.observers(), args);
      if (replica == nullptr) {
        return NotHeard(args);
      }
      request.mutable_voter()->set_directory_id(replica->directory_id());
    }
    return context.client->AddVoter(request, options);
  };
  return AskUntilDone<v1::AddVoterResponse>(
      context, call,
      [&](const v1::DescribeQuorumResponse& quorum, const CallError& error) {
        return CatchUpText(args, quorum, error);
      },
      /*awaits_voter=*/true);
}

Result<v1::RemoveVoterResponse> RemoveVoter(const CommandContext& context, const VoterArgs& args) {
  v1::RemoveVoterRequest request;
  request.set_node_id(args.node_id);
  request.set_directory_id(args.directory_id);
  request.set_validate_only(args.dry_run);
  const auto call = [&](const v1::DescribeQuorumResponse& quorum,
                        const CallOptions& options) -> Result<v1::RemoveVoterResponse> {
    if (args.directory_id.empty()) {
      const v1::ReplicaStatus* replica = FindReplica(quorum.voters(), args);
      if (replica == nullptr) {
        return NoVoter(args);
      }
      request.set_directory_id(replica->directory_id());
    }
    return context.client->RemoveVoter(request, options);
  };
  return AskUntilDone<v1::RemoveVoterResponse>(context, call, WaitingText);
}

void AddQuorumChangeCommands(CLI::App& quorum, CommandContext& context) {
  const auto added = std::make_shared<AddArgs>();
  CLI::App* add = AddVerb(quorum, "add-voter",
                          "Add an observer, or a controller with an empty data directory, as a "
                          "voter once it has caught up",
                          &added->voter);
  add->add_option(
      "--at", added->at,
      "Contact a controller with an empty data directory at this client-listener (host:port)");
  add->add_option("--controller-endpoint", added->voter.endpoint,
                  "Set the host:port at which other controllers reach it (default with --at: the "
                  "address it advertises)");
  add->add_option("--directory-id", added->voter.directory_id,
                  "Specify the directory id (default: that of the observer with this node id)");
  add->callback([&context, added] {
    context.action = [&context, added] { return RunAddVoter(context, *added); };
  });
  const auto args = std::make_shared<VoterArgs>();
  CLI::App* remove =
      AddVerb(quorum, "remove-voter", "Remove a voter, which can be the leader, from the quorum",
              args.get());
  remove->add_option("--directory-id", args->directory_id,
                     "Specify the directory id (default: the voter's current one)");
  remove->add_flag("--yes", args->yes,
                   "Confirm the removal; without this flag the command is a dry run");
  remove->callback([&context, args] {
    context.action = [&context, args] { return RunRemoveVoter(context, *args); };
  });
  CLI::App* update = AddVerb(quorum, "update-voter",
                             "Change the address at which other controllers reach a voter. Voters "
                             "with controller-advertised update it automatically",
                             args.get());
  update->add_option("--controller-endpoint", args->endpoint, "Set the new address: host:port")
      ->required();
  update->add_option("--directory-id", args->directory_id,
                     "Specify the directory id (default: the voter's current one)");
  update->callback([&context, args] {
    context.action = [&context, args] { return UpdateVoter(context, *args); };
  });
  CLI::App* transfer =
      AddVerb(quorum, "transfer-leadership", "Transfer leadership to another voter", args.get());
  transfer->callback([&context, args] {
    context.action = [&context, args] { return TransferLeadership(context, *args); };
  });
  AddQuorumJoinCommands(quorum, context);
}

}  // namespace kvorum::client::cli
