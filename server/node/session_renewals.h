#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>

#include "absl/status/statusor.h"
#include "kvorum/v1/raft.pb.h"
#include "kvorum/v1/session.pb.h"
#include "server/controller/active_controller.h"
#include "server/controller/request_context.h"
#include "server/node/read_offsets.h"
#include "server/node/serving_state.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Renews sessions. The leader extends a session on arrival, and answers once its leadership is
// confirmed (metadata rule K2). A follower forwards a session's renewal, so that a client keeps its
// session while it is cut off from the leader alone. Owned by ClientRequests; loop thread only.
class SessionRenewals {
 public:
  using Done = std::function<void(absl::StatusOr<v1::RenewSessionResponse>)>;
  using BarrierDone = std::function<void(absl::StatusOr<v1::ReadBarrierResponse>)>;

  // With more forwarded renewals in flight, clients are sent to the leader.
  static constexpr size_t kMaxForwarded = 10'000;

  struct Ports {
    const raft::RaftCore& core;
    const ServingState& serving_state;
    controller::ActiveController& controller;
    ReadOffsets& read_offsets;
  };
  explicit SessionRenewals(Ports ports) : ports_(ports) {}

  // Handles a client's request.
  void Renew(Now now, const v1::RenewSessionRequest& request, const RequestContext& context,
             Done done);
  // Answers a follower's read barrier, and renews the session that it may carry.
  void AnswerBarrier(Now now, const v1::ReadBarrierRequest& request, BarrierDone done);
  // Fails the renewals that wait for the leader.
  void Stop();

 private:
  void ExtendOnArrival(Now now, const v1::RenewSessionRequest& request, const CallerPtr& caller);
  // REQUIRES: the leadership was confirmed after the request arrived.
  void RenewConfirmed(Now now, const v1::RenewSessionRequest& request,
                      const RequestContext& context, Done done);
  bool Forward(const v1::RenewSessionRequest& request, const RequestContext& context,
               const Done& done);
  void OnLeaderAnswer(uint64_t id, const absl::StatusOr<v1::ReadBarrierResponse>& response);

  const Ports ports_;
  uint64_t last_id_ = 0;
  std::map<uint64_t, Done> forwarded_;
};

}  // namespace kvorum
