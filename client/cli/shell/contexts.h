#pragma once

#include <string>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Applies the endpoints and TLS settings of the selected context, if there is one. Flags on the
// command line take precedence. Returns an error message, or an empty string on success.
std::string ApplyNamedContext(const CLI::App& app, CommandContext& context);

}  // namespace kvorum::client::cli
