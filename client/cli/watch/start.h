#pragma once

#include <cstdint>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// Returns a position from which a stream delivers every change at or after `offset`. A stream can
// resume only at a commit boundary and needs the epoch there, so both are read from the history.
Result<v1::Position> FindWatchStart(const CommandContext& context, int64_t offset);

}  // namespace kvorum::client::cli
