#pragma once

#include <cstddef>
#include <functional>
#include <map>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/time.h"
#include "server/controller/active_controller.h"
#include "server/controller/commands.h"
#include "server/controller/request_context.h"
#include "server/metadata/access/authorization.h"
#include "server/node/commit_applier.h"
#include "server/node/pinned_pages.h"
#include "server/node/read_offsets.h"
#include "server/node/serving_state.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Answers reads of the metadata from the committed image, once that is as new as they ask (see
// v1::ReadOptions). Owned by Node; loop thread only. Every `done` fires exactly once, at the read's
// deadline at the latest.
class Reads {
 public:
  using Done = std::function<void(absl::StatusOr<controller::QueryReply>)>;

  struct Ports {
    const raft::RaftCore& core;
    const CommitApplier& applier;
    const controller::ActiveController& controller;  // tells what only the leader knows
    const ServingState& standing;
    ReadOffsets& offsets;
    const AccessPolicy& access;
  };
  Reads(const Ports& ports, PinnedPagesLimits limits, uint64_t generation)
      : ports_(ports), pages_(limits, generation) {}

  // By the context's deadline.
  void Answer(Now now, controller::Query query, const RequestContext& context, Done done);
  // More is applied.
  void OnApplied(Now now);
  void Expire(Now now);
  TimePoint NextDeadline() const { return next_deadline_; }
  // Nothing will be applied any more: whoever waits is told.
  void Stop(Now now);

 private:
  struct Waiting {
    controller::Query query;
    RequestContext context;
    Done done;
  };

  absl::Status CheckQuery(const controller::Query& query) const;
  // Once everything below `offset`, and what the query itself asks for, is applied.
  void AnswerAt(Now now, Offset offset, Waiting waiting);
  void AnswerNow(Now now, const Waiting& waiting);
  template <typename Request>
  absl::StatusOr<controller::QueryReply> AnswerFromImage(Now now, const Request& request,
                                                         const CallerPtr& caller);

  const Ports ports_;
  PinnedPages pages_;
  std::multimap<Offset, Waiting> waiting_;  // by the offset that must be applied
  TimePoint next_deadline_ = kNever;        // of those; no later than the first
  bool is_stopped_ = false;
};

}  // namespace kvorum
