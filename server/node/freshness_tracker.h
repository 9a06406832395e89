#pragma once

#include <deque>
#include <functional>
#include <optional>

#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/publish/freshness.h"
#include "server/raft/messages.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Tracks the last time at which this node's applied metadata was current, and derives the
// publisher's lease from it. The node was current at time T once it has applied the high watermark
// that the leader had at T. The target is fixed, so a follower under constant load still reaches
// it, and the cause of a delay does not matter. Owned by Node; loop thread only.
class FreshnessTracker {
 public:
  using Respond = std::function<void(raft::RaftResponse)>;

  // A node that starts at `now` has one timeout in which to catch up.
  FreshnessTracker(const raft::RaftConfig& config, const raft::RaftCore& core, TimePoint now);

  // Returns how long a node may go without being current: enough to detect the loss of a leader and
  // to repeat a split election. With the default settings, that is two fetch timeouts.
  static Duration Timeout(const raft::RaftConfig& config);

  // Returns `respond`, wrapped if the response must tell the sender that it is superseded.
  Respond InformSuperseded(const raft::RequestHeader& request, Respond respond) const;
  // Call it before DelayedFetchResponses changes the response.
  void OnResponse(TimePoint now, const raft::RaftResponse& response);

  // Call it at the end of every turn. Returns a value if the publisher needs a new one.
  std::optional<publish::Freshness> Update(TimePoint now, Offset applied);
  // Returns when an idle leader must call Update again. Followers are woken by fetch responses.
  TimePoint NextDeadline() const;

  bool is_superseded() const { return published_.is_superseded; }

 private:
  struct Target {
    Offset high_watermark;
    TimePoint time;
  };

  void AddTarget(Target target);

  const raft::RaftConfig& config_;
  const raft::RaftCore& core_;
  const Duration timeout_;
  const TimePoint started_;
  TimePoint updated_;
  std::deque<Target> targets_;  // not yet applied, oldest first
  std::optional<TimePoint> current_at_;
  std::optional<TimePoint> confirmed_at_;  // the same, by a known high watermark
  bool has_met_other_generation_ = false;  // since this node last had a leader
  publish::Freshness published_;
};

}  // namespace kvorum
