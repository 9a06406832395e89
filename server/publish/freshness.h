#pragma once

#include "absl/status/status.h"
#include "server/base/errors.h"
#include "server/base/time.h"

namespace kvorum::publish {

// Tells the publisher how long it may present this node's metadata as current. It is a lease that
// the node renews, so it also expires if the node loop hangs.
struct Freshness {
  TimePoint stale_at = kNever;
  // This node has no leader, and other controllers have another history or generation.
  bool is_superseded = false;
  // False while the lease rests only on the grace period after a start or an election, so the node
  // can be any distance behind.
  bool is_confirmed = true;

  bool is_stale(TimePoint now) const { return now >= stale_at; }
};

// Returns the error with which such a controller rejects requests.
inline absl::Status SupersededError() {
  return MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                   "this controller has no leader, and the others have another history or "
                   "generation, for example after a recovery; use another controller, and run "
                   "`kvorumctl status`");
}

}  // namespace kvorum::publish
