#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/raft.pb.h"
#include "server/base/time.h"
#include "server/node/ports.h"
#include "server/node/serving_state.h"
#include "server/raft/effects.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Returns nullopt if the sender's directory id is malformed.
std::optional<ReplicaKey> SenderKeyOf(const v1::RaftRequestHeader& header);

// Finds the offset that a linearizable read must reflect (Raft thesis, 6.4). The leader confirms
// its leadership with a majority. A follower sends the leader a read barrier, one at a time, which
// covers all reads that arrived before it was sent. Owned by Node; loop thread only. Every `done`
// is called exactly once.
class ReadOffsets {
 public:
  using Done = std::function<void(Now, absl::StatusOr<Offset>)>;

  struct Ports {
    const raft::RaftConfig& config;
    const std::string& client_endpoint;  // as sent in headers to peers
    const raft::RaftCore& core;
    const ServingState& serving_state;
    PeerTransport& transport;
    NodeHost& host;
    StepRaft step_raft;
  };
  explicit ReadOffsets(Ports ports) : ports_(std::move(ports)) {}

  // Finds the read offset. Works on any node.
  void Find(Now now, Done done);
  // Confirms that this node is the leader, and passes the committed end to `done`.
  void ConfirmLeadership(Now now, Done done, std::optional<raft::AskingFollower> follower = {});
  // Confirms the leadership once for all callers of this turn.
  void ConfirmAtEndOfTurn(std::function<void(const absl::Status&)> done) {
    of_turn_.push_back(std::move(done));
  }
  void OnEndOfTurn(Now now);
  void OnConfirmed(Now now, const raft::ReadConfirmed& read);
  // Answers a follower's read barrier.
  void AnswerBarrier(Now now, const v1::ReadBarrierRequest& request,
                     std::function<void(Now, v1::ReadBarrierResponse)> done);

  // Fails all reads that wait for a barrier with `status`.
  void FailBarriers(Now now, const absl::Status& status);

  bool is_confirming() const { return !confirming_.empty(); }

  // Fills `header` for a call to the leader, and returns the leader. Returns null if there is no
  // leader, or if it is this node.
  const raft::Voter* AddressToLeader(v1::RaftRequestHeader& header) const;
  bool IsForThisReplica(const v1::RaftRequestHeader& header) const;

  // Fills the header of `request` and sends it to the leader. `done` runs later on the loop.
  // Returns false, and drops `done`, if no leader can be asked.
  using BarrierDone = std::function<void(Now, const absl::StatusOr<v1::ReadBarrierResponse>&)>;
  bool SendBarrier(v1::ReadBarrierRequest request, BarrierDone done);

 private:
  void MaybeSendBarrier(Now now);
  void OnBarrier(Now now, const absl::StatusOr<v1::ReadBarrierResponse>& response);

  const Ports ports_;
  raft::ReadToken last_token_{0};
  std::map<raft::ReadToken, Done> confirming_;
  std::vector<std::function<void(const absl::Status&)>> of_turn_;
  std::vector<Done> before_barrier_;  // reads that wait for the next barrier
  std::vector<Done> behind_barrier_;  // reads that wait for the barrier in flight
  bool is_barrier_in_flight_ = false;
};

}  // namespace kvorum
