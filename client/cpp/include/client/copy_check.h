#pragma once

#include <chrono>
#include <cstdint>

#include "client/controller_client.h"
#include "client/metadata_cache.h"
#include "kvorum/v1/common.pb.h"

namespace kvorum::client {

struct CopyCheck {
  bool is_right = false;
  v1::Position position;  // of which it was compared
};

// Compares broker `broker_id`'s copy, which must be unfiltered, with what a controller has: a copy
// is wrong only by a fault of a program or of memory, so once an hour is often. Costs a controller
// a third of a second of computing, spread out, for a million partitions. Waits until the cache is
// where the controller was, DEADLINE_EXCEEDED after `timeout`. Not on the watcher's thread.
Result<CopyCheck> CheckCopy(ControllerClient& client, const MetadataCache& cache, int32_t broker_id,
                            std::chrono::milliseconds timeout);

}  // namespace kvorum::client
