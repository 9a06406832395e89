#pragma once

#include <CLI/CLI.hpp>
#include <optional>
#include <ostream>
#include <string>

namespace kvorum::client::cli {

// What the scripts of this folder run at each Tab: `kvorumctl __complete LINE [TAIL]`.
inline constexpr char kCompleteCommand[] = "__complete";

// Prints "files" if a path ends `line`, else "words" or "quoted words", and a line "WORD<tab>HELP"
// for each word that may. `line` is the command as typed, up to the cursor. bash replaces only the
// `tail` of a word that has a ':' or '=', and gets only that part.
void PrintCompletions(const CLI::App& app, const std::string& line,
                      const std::optional<std::string>& tail, std::ostream& out);

}  // namespace kvorum::client::cli
