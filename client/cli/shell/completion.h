#pragma once

#include <CLI/CLI.hpp>
#include <optional>
#include <ostream>
#include <string>

namespace kvorum::client::cli {

// The completion scripts run `kvorumctl __complete LINE [TAIL]` on each Tab.
inline constexpr char kCompleteCommand[] = "__complete";

// Prints the completions of `line`, which is the command up to the cursor. The first output line is
// "files" if a path is expected, and otherwise "words" or "quoted words". A "WORD<tab>HELP" line
// follows for each candidate. bash replaces only the `tail` of a word that contains ':' or '=', so
// it receives only that part.
void PrintCompletions(const CLI::App& app, const std::string& line,
                      const std::optional<std::string>& tail, std::ostream& out);

}  // namespace kvorum::client::cli
