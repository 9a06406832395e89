#pragma once

#include <CLI/CLI.hpp>
#include <ostream>
#include <string>
#include <string_view>
#include <vector>

#include "client/flags/suggestions.h"

namespace kvorum::client::cli {

// The parts of a program's help that do not belong to a single command.
struct Manual {
  struct Group {
    std::string title;  // ends with "commands"
    std::vector<std::string> commands;
  };

  // Sections of the top-level command list. Unlisted commands appear under "Other commands".
  std::vector<Group> groups;
  // Shell lines that begin with the program's name, each after a "# comment" line. A line appears
  // in the help of the command that it names, and continues after a trailing backslash.
  std::string_view examples;
  // Printed at the end of the top-level page, and at the end of all other pages.
  std::string footer;
  std::string command_footer;
  Equivalents equivalents;
};

// Adds the `help` command, makes `get` and `describe` aliases of each other, and replaces CLI11's
// help pages and error messages. Call it after all commands have been added. `manual` must outlive
// `app`.
void InstallHelp(CLI::App& app, const Manual& manual);

// Prints the help, version or error that interrupted parsing. Returns true if the user asked for
// the output, and false for a usage error. A command that lacks its subcommand prints its help to
// `err` and is still a usage error, so that a script with an empty variable fails.
bool PrintParseResult(const CLI::App& app, const CLI::ParseError& error, std::ostream& out,
                      std::ostream& err);

}  // namespace kvorum::client::cli
