#pragma once

#include <cstdint>

#include "client/cli/cli.h"
#include "kvorum/v1/stream.pb.h"

namespace kvorum::client::cli {

// Returns a position from which a stream delivers every change at or after `offset`. A stream can
// resume only at a commit boundary and needs the epoch there.
Result<v1::Position> FindWatchStart(const CommandContext& context, int64_t offset);

// Returns the id that a stream with `filter` needs in order to resume. It depends on the caller's
// permissions, so it is read from the start of such a stream.
Result<uint64_t> FindFilterId(const CommandContext& context, const v1::SubscribeFilter& filter);

}  // namespace kvorum::client::cli
