#pragma once

#include <cstdint>

#include "client/cli/cli.h"

namespace kvorum::client::cli {

// A position from which a stream brings every change at `offset` and later. A stream resumes only
// between two commits and with the epoch there, so the history is asked for both.
Result<v1::Position> FindWatchStart(const CommandContext& context, int64_t offset);

}  // namespace kvorum::client::cli
