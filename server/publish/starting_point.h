#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "kvorum/v1/stream.pb.h"
#include "server/base/ids.h"
#include "server/publish/committed_state.h"
#include "server/publish/committed_tail.h"

namespace kvorum::publish {

// What a subscriber brings along.
struct ResumeState {
  bool is_empty = false;        // nothing: it wants a snapshot
  OffsetAndEpoch position;      // has everything below
  bool filter_changed = false;  // made with another filter than is asked for
};

// What a stream begins with.
struct StartingPoint {
  enum class Kind {
    kAhead,     // nothing yet: the subscriber has more than this node
    kInRing,    // the commits from its position on
    kInLog,     // the same, but the first of them must be read from the log
    kSnapshot,  // the whole state
  };
  Kind kind;
  std::optional<v1::Reset> reset;  // kSnapshot: why what the subscriber has is of no use
};

v1::Reset MakeReset(v1::Reset::Reason reason, std::string message);

// `ring` is that of the subscriber's filter, null without one; at most `max_lag` offsets are read
// from the log, any number if it is 0. REQUIRES: state.is_known().
StartingPoint FindStartingPoint(const ResumeState& has, const CommittedState& state,
                                const CommittedTail* ring, int64_t max_lag);

}  // namespace kvorum::publish
