#pragma once

#include <functional>

#include "absl/status/statusor.h"
#include "kvorum/v1/raft.pb.h"
#include "server/controller/active_controller.h"
#include "server/node/read_offsets.h"
#include "server/node/serving_state.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Renews and describes the leases of tenants. Only a leader whose leadership is confirmed may
// answer, so these queries travel in a read barrier. Owned by Node; loop thread only.
class TenantLeaseQueries {
 public:
  using Done = std::function<void(absl::StatusOr<v1::ReadBarrierResponse>)>;

  struct Ports {
    const raft::RaftCore& core;
    const ServingState& serving_state;
    controller::ActiveController& controller;
    ReadOffsets& read_offsets;
  };
  explicit TenantLeaseQueries(Ports ports) : ports_(ports) {}

  // Gets the read offset, and the leader's answers to the queries in `request`, which may have
  // none. Works on any node.
  void AskLeader(Now now, v1::ReadBarrierRequest request, const Done& done);
  // Answers a follower's read barrier that has queries.
  void AnswerBarrier(Now now, const v1::ReadBarrierRequest& request, const Done& done);

 private:
  void ExtendOnArrival(Now now, const v1::ReadBarrierRequest& request);
  // REQUIRES: the leadership was confirmed after the request arrived.
  void AnswerLeases(Now now, const v1::ReadBarrierRequest& request,
                    v1::ReadBarrierResponse response, const Done& done);

  const Ports ports_;
};

}  // namespace kvorum
