#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "kvorum/v1/stream.pb.h"
#include "server/base/ids.h"
#include "server/publish/committed_state.h"
#include "server/publish/committed_tail.h"

namespace kvorum::publish {

// The state that a subscriber already has.
struct ResumeState {
  bool is_empty = false;        // it has no state and needs a snapshot
  OffsetAndEpoch position;      // it has all records below this position
  bool filter_changed = false;  // its state was built with a different filter
  // For a subscriber without state, the snapshot must reach this offset, and the committed end if
  // it is linearizable.
  Offset min_offset{0};
  bool is_linearizable = false;
};

// Describes how a stream starts.
struct StartingPoint {
  enum class Kind {
    kAhead,     // waits, because the subscriber is ahead of this node
    kInRing,    // sends the commits after the subscriber's position
    kInLog,     // like kInRing, but reads the first commits from the log
    kSnapshot,  // sends the complete state
  };
  Kind kind;
  std::optional<v1::Reset> reset;  // for kSnapshot: why the subscriber must discard its state
};

v1::Reset MakeReset(v1::Reset::Reason reason, std::string message);

// Chooses how a stream starts. `ring` is the ring of the subscriber's filter, or null without a
// filter. At most `max_lag` offsets are read from the log, unless it is 0. REQUIRES:
// state.is_known().
StartingPoint FindStartingPoint(const ResumeState& has, const CommittedState& state,
                                const CommittedTail* ring, int64_t max_lag);

}  // namespace kvorum::publish
