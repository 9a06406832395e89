#pragma once

#include <functional>

namespace CLI {  // NOLINT(readability-identifier-naming)
class App;
}

namespace kvorum {

// Defines all commands of kvorumd and calls `parse`. Parsing runs the chosen command, which sets
// `exit_code`. Returns that code.
int WithCommands(const std::function<void(CLI::App& app, int& exit_code)>& parse);

// The whole of `kvorumd`: parses the command line, runs the command, returns the exit code.
int RunCommandLine(int argc, char** argv);

}  // namespace kvorum
