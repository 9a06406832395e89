#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/cli/caught_signals.h"
#include "client/cli/cli.h"
#include "client/session.h"

// The arguments shared by commands that keep a session open while they run.
namespace kvorum::client::cli {

struct HoldArgs {
  std::string ttl = "10s";
  std::vector<std::string> command;  // if empty, hold until a signal arrives
};

void AddTtlOption(CLI::App& verb, HoldArgs& args);
// Adds the COMMAND argument, which takes everything after "--" unchanged.
CLI::Option* AddCommandWords(CLI::App& verb, HoldArgs& args);

// Returns "host:pid".
std::string ThisProcessName();
SessionOptions SessionOptionsOf(const HoldArgs& args, const std::string& verb);

struct Holding {
  const Session& session;
  std::string what;                              // the name used in messages, such as "the lock"
  std::map<std::string, std::string> variables;  // set in addition to KVORUM_SESSION_ID
};

// Runs the command while the session is valid, and returns its exit code. Without a command, waits
// for a signal. Returns kTimedOut if the session is lost first. The command's process group is
// killed before this returns.
ExitCode Hold(const CommandContext& context, const HoldArgs& args, Holding holding,
              CaughtSignals& signals);

}  // namespace kvorum::client::cli
