#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/time.h"
#include "server/commands/access/authorization.h"
#include "server/controller/active_controller.h"
#include "server/controller/commands.h"
#include "server/controller/request_context.h"
#include "server/node/commit_applier.h"
#include "server/node/pinned_pages.h"
#include "server/node/ports.h"
#include "server/node/read_offsets.h"
#include "server/node/serving_state.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Answers reads from the committed image once it is as recent as they require (see
// v1::ReadOptions). Owned by Node; loop thread only. Every `done` is called exactly once, no later
// than the read's deadline.
class Reads {
 public:
  using Done = std::function<void(absl::StatusOr<controller::QueryReply>)>;

  struct Ports {
    const raft::RaftCore& core;
    const CommitApplier& applier;
    const controller::ActiveController& controller;  // supplies the leader's soft state
    const ServingState& serving_state;
    ReadOffsets& offsets;
    const AccessPolicy& access;
    NodeHost& host;
  };
  Reads(const Ports& ports, PinnedPagesLimits limits, uint64_t generation, BudgetRegistry* budgets)
      : ports_(ports), pages_(limits, generation, budgets) {}

  // Answers `query` no later than the deadline in `context`.
  void Answer(Now now, controller::Query query, const RequestContext& context, Done done);
  // Waits like a linearizable read, but returns no data and so needs no permission.
  void AwaitCommitted(Now now, const RequestContext& context,
                      std::function<void(absl::Status)> done);
  // Answers the reads that were waiting for the newly applied records.
  void OnApplied(Now now);
  void Expire(Now now);
  TimePoint NextDeadline() const { return deadlines_.empty() ? kNever : deadlines_.begin()->first; }
  // Fails all waiting reads, because nothing more will be applied.
  void Stop(Now now);

 private:
  struct Waiting {
    controller::Query query;
    RequestContext context;
    Done done;
    bool only_waits = false;  // see AwaitCommitted
  };
  struct Parked {
    Waiting waiting;
    Cancellation::Watch watch;
  };
  using Key = std::pair<Offset, uint64_t>;  // the offset that must be applied, and a unique number

  absl::Status CheckQuery(const controller::Query& query) const;
  void Begin(Now now, Waiting waiting);
  // Answers once everything below `offset` and the query's minimum position are applied.
  void AnswerAt(Now now, Offset offset, Waiting waiting);
  // Calls AnswerAt for a read that has been waiting, either now or in its owner's turn.
  void Resume(Now now, Offset offset, Waiting waiting);
  void Park(Now now, Offset offset, Waiting waiting);
  Waiting Unpark(Key key);
  // Returns true if the query's minimum position is not applied yet.
  bool IsAhead(const controller::Query& query) const;
  absl::Status CheckPermission(const AccessPolicy& policy, const Waiting& waiting) const;
  void AnswerNow(Now now, const Waiting& waiting);
  template <typename Request>
  absl::StatusOr<controller::QueryReply> AnswerFromImage(Now now, const Request& request,
                                                         const RequestContext& call);
  // Returns true if the leader must serve this caller's lists of several pages. Behind a proxy, the
  // next page can reach any controller, and only the leader can be reached from all of them.
  bool IsForLeader(const RequestContext& call) const;
  // Sets the position of a list's page, and keeps `image` if another page follows.
  template <typename Response>
  void FinishPage(Now now, const v1::PageRequest& page, std::shared_ptr<const MetadataImage> image,
                  const RequestContext& call, Response& response);

  const Ports ports_;
  PinnedPages pages_;
  std::map<Key, Parked> waiting_;  // limited by the listeners' budget for reads
  std::set<std::pair<TimePoint, Key>> deadlines_;
  uint64_t next_key_ = 0;
  TimePoint turn_;  // the last turn that resumed a read
  size_t resumed_in_turn_ = 0;
  bool is_stopped_ = false;
};

}  // namespace kvorum
