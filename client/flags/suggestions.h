#pragma once

#include <CLI/CLI.hpp>
#include <map>
#include <string>

namespace kvorum::client::cli {

// Maps a command of another tool, such as "snapshot save", to the command with the same effect.
using Equivalents = std::map<std::string, std::string>;

// Describes a parse error. For an unknown command or flag, it suggests an equivalent or corrects a
// typing error. It never suggests a word only because it looks similar, as `init` does to `info`.
std::string ExplainError(const CLI::App& app, const CLI::Error& error,
                         const Equivalents& equivalents);

// Describes `word`, which is not a subcommand of `parent`.
std::string ExplainCommand(const CLI::App& parent, const std::string& word,
                           const Equivalents& equivalents);

}  // namespace kvorum::client::cli
