#pragma once

#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Takes endpoints and TLS from the named context that counts for the parsed `app`, if one does.
// Flags that were typed stay. Returns what is wrong; empty: nothing.
std::string ApplyNamedContext(const CLI::App& app, CommandContext& context);

}  // namespace kvorum::client::cli
