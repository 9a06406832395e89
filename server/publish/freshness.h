#pragma once

#include "absl/status/status.h"
#include "server/base/errors.h"
#include "server/base/time.h"

namespace kvorum::publish {

// Tells the publisher how long it may present this node's metadata as current. It is a lease that
// the node renews, so it also expires if the node loop hangs.
struct Freshness {
  TimePoint stale_at = kNever;
  // Another generation of the cluster has replaced the one that this node belongs to.
  bool is_superseded = false;

  bool is_stale(TimePoint now) const { return now >= stale_at; }
};

// Returns the error with which a controller of a superseded generation rejects requests.
inline absl::Status SupersededError() {
  return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                   "this controller belongs to a generation that a recovery or restore has "
                   "replaced; use another controller, and move this one's data directory aside "
                   "before you add it again");
}

}  // namespace kvorum::publish
