#pragma once

#include <map>
#include <string>

// The operator's command that stops an etcd. It runs in /bin/sh.
namespace kvorum::client::cli {

// Returns why the command cannot start, or an empty string. It does not run the command.
std::string FindStopCommandFault(const std::string& command);

// Runs the command with these additional variables and its output on stderr, and waits for it.
// Returns how it has failed, such as "exited with code 1", or an empty string.
std::string RunStopCommand(const std::string& command,
                           const std::map<std::string, std::string>& variables);

}  // namespace kvorum::client::cli
