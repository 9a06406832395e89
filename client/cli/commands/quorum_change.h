#pragma once

#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// The command-line arguments of a voter change.
struct VoterArgs {
  int32_t node_id = -1;
  std::string directory_id;  // if empty, looked up by node id
  std::string endpoint;      // the controller-listener address
  bool dry_run = false;
  bool yes = false;
};

// Returns the leader's own view of the quorum, or LEADER_NOT_AVAILABLE. Other nodes do not know
// which voters are reachable, and their voter sets may be out of date.
Result<v1::DescribeQuorumResponse> AskLeader(const CommandContext& context);

// These request the change from the leader, and retry transient errors until it is committed.
Result<v1::AddVoterResponse> AddVoter(const CommandContext& context, const VoterArgs& args);
Result<v1::RemoveVoterResponse> RemoveVoter(const CommandContext& context, const VoterArgs& args);

// Prints the quorum that results from a change or a dry run.
void PrintQuorum(const CommandContext& context, const std::string& what,
                 const v1::QuorumView& quorum);

// Adds the commands for a controller with an empty data directory. Defined in quorum_join.cc.
void AddQuorumJoinCommands(CLI::App& quorum, CommandContext& context);
// Implements `add-voter --at`.
ExitCode AddWaitingVoter(const CommandContext& context, const VoterArgs& args,
                         const std::string& at);

}  // namespace kvorum::client::cli
