#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/cli/caught_signals.h"
#include "client/cli/cli.h"
#include "client/session.h"

// What the commands share that keep a session while they run.
namespace kvorum::client::cli {

struct HoldArgs {
  std::string ttl = "10s";
  std::vector<std::string> command;  // empty: until a signal
};

void AddTtlOption(CLI::App& verb, HoldArgs& args);
// Takes all words behind "--", as they are.
CLI::Option* AddCommandWords(CLI::App& verb, HoldArgs& args);

// "host:pid".
std::string ThisProcessName();
SessionOptions SessionOptionsOf(const HoldArgs& args, const std::string& verb);

struct Holding {
  const Session& session;
  std::string what;                              // for messages: "the lock"
  std::map<std::string, std::string> variables;  // for the command, beside KVORUM_SESSION_ID
};

// Runs the command while the session is valid, and returns its exit code; without one, waits for a
// signal. kTimedOut if the session is lost first. Nothing of the command is left afterwards.
ExitCode Hold(const CommandContext& context, const HoldArgs& args, Holding holding,
              CaughtSignals& signals);

}  // namespace kvorum::client::cli
