#pragma once

#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// One change of the voter set, as a command names it.
struct VoterArgs {
  int32_t node_id = -1;
  std::string directory_id;  // empty: that of the replica with this node id
  std::string endpoint;      // of its controller-listener
  bool dry_run = false;
  bool yes = false;
};

// The leader's own answer, or LEADER_NOT_AVAILABLE: no other node knows who is heard, and its
// voters may be out of date.
Result<v1::DescribeQuorumResponse> AskLeader(const CommandContext& context);

// Ask the leader for the change, again while it is only a matter of time, until it is committed.
Result<v1::AddVoterResponse> AddVoter(const CommandContext& context, const VoterArgs& args);
Result<v1::RemoveVoterResponse> RemoveVoter(const CommandContext& context, const VoterArgs& args);

// What is printed of a change that was carried out, or would be.
void PrintQuorum(const CommandContext& context, const std::string& what,
                 const v1::QuorumView& quorum);

// quorum_join.cc: the commands that begin with a controller on an empty directory.
void AddQuorumJoinCommands(CLI::App& quorum, CommandContext& context);
// `add-voter --at`.
ExitCode AddWaitingVoter(const CommandContext& context, const VoterArgs& args,
                         const std::string& at);

}  // namespace kvorum::client::cli
