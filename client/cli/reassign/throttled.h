#pragma once

#include <cstdint>
#include <vector>

#include "client/cli/reassign/progress.h"

namespace kvorum::client::cli {

// Has the controller run `moves` at `rate` bytes per second. The controller also removes the
// throttle, so this command need not stay running.
ExitCode ReassignWithThrottle(const CommandContext& context, const std::vector<Move>& moves,
                              int64_t rate);

}  // namespace kvorum::client::cli
