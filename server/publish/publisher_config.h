#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/metadata/access/authorization.h"

namespace kvorum::publish {

struct PublisherConfig {
  AccessPolicy access;  // by which subscribers are judged
  std::string cluster_id;
  uint64_t generation = 0;
  NodeId node_id;
  Duration bookmark_interval = std::chrono::milliseconds(1000);
  // A subscriber that is ahead of this node is told to go elsewhere after this long.
  Duration ahead_timeout = std::chrono::milliseconds(3000);
  // A delivery not taken for this long ends the stream; so does a lag of more committed offsets
  // than this, if it is not 0. The subscriber is told when it takes what is on its way, and cut off
  // if it has not after another stall_timeout.
  Duration stall_timeout = std::chrono::seconds(30);
  int64_t max_lag = 0;
  size_t tail_max_bytes = 64 << 20;
  size_t max_message_bytes = 128 << 10;
  size_t max_subscriptions = 10'000;
  size_t log_read_bytes = 1 << 20;           // of one read of batches older than the ring
  size_t max_filters = 1'000;                // different ones at a time
  size_t filtered_tail_max_bytes = 1 << 20;  // of the ring of each
  // The ring of a filter that nobody uses any more is kept for so long, for who comes back.
  Duration filter_linger = std::chrono::seconds(30);
};

}  // namespace kvorum::publish
