#pragma once

#include <chrono>
#include <cstdint>

#include "client/controller_client.h"
#include "client/metadata_cache.h"
#include "kvorum/v1/common.pb.h"

namespace kvorum::client {

struct CopyCheck {
  bool is_right = false;
  v1::Position position;  // at which the copy was compared
};

// Compares the unfiltered copy of broker `broker_id` with a controller's metadata. Only a software
// or memory fault makes them differ, so once an hour is enough. It costs the controller about a
// third of a second of CPU time per million partitions, in small slices. Waits until the cache
// reaches the controller's position, and fails with DEADLINE_EXCEEDED after `timeout`. Do not call
// it on the watcher's thread.
Result<CopyCheck> CheckCopy(ControllerClient& client, const MetadataCache& cache, int32_t broker_id,
                            std::chrono::milliseconds timeout);

}  // namespace kvorum::client
