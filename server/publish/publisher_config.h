#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>

#include "server/base/budget.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/commands/access/authorization.h"

namespace kvorum::publish {

struct PublisherConfig {
  AccessPolicy access;                // authorizes subscribers
  BudgetRegistry* budgets = nullptr;  // optional; set by NodeRunner
  std::string cluster_id;
  uint64_t generation = 0;
  NodeId node_id;
  Duration bookmark_interval = std::chrono::milliseconds(1000);
  // A subscriber that is ahead of this node gets GoAway after this long.
  Duration ahead_timeout = std::chrono::milliseconds(3000);
  // A linearizable start fails at the first tick after this long without a confirmation.
  Duration confirm_timeout = std::chrono::milliseconds(1000);
  // A stream ends if a delivery is not accepted within stall_timeout, or if it lags by more than
  // max_lag committed offsets (0 disables that limit). The subscriber gets the error after the
  // delivery in flight, or is disconnected after another stall_timeout.
  Duration stall_timeout = std::chrono::seconds(30);
  int64_t max_lag = 0;
  size_t tail_max_bytes = 64 << 20;
  size_t max_message_bytes = 128 << 10;
  size_t buffer_max_bytes = 96 << 20;  // of all streams' unread messages, chunks and log reads
  size_t max_subscriptions = 10'000;
  size_t log_read_bytes = 1 << 20;             // size of one read of batches older than the ring
  size_t max_filters = 1'000;                  // distinct filters in use at once
  size_t filtered_tail_max_bytes = 1 << 20;    // size of each filter's ring
  size_t filtered_total_max_bytes = 48 << 20;  // of the rings of all callers without a reserve
  // How long the ring of an unused filter is kept for subscribers that reconnect.
  Duration filter_linger = std::chrono::seconds(30);
};

}  // namespace kvorum::publish
