#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "client/flags/help.h"

namespace kvorum::client::cli {

// Returns the help page of `command`: description, usage, subcommands, examples and options.
std::string HelpPage(const CLI::App& command, const Manual& manual);

}  // namespace kvorum::client::cli
