#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "kvorum/v1/raft.pb.h"
#include "server/controller/active_controller.h"
#include "server/node/commit_applier.h"
#include "server/node/forwarded_write.h"
#include "server/node/ports.h"
#include "server/node/read_offsets.h"
#include "server/node/serving_state.h"
#include "server/node/write_queue.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Passes the writes of this member's etcd listener to the leader in batches, and learns their
// outcomes from the log, so that a failover fails none of them. A batch names the only epoch that
// may execute it. Once this member has applied a later epoch without seeing a write's tag, that
// write can never commit, and it goes into a new batch. Owned by Node; loop thread only.
class WriteForwarder {
 public:
  using Done = std::function<void(absl::StatusOr<v1::ForwardWritesResponse>)>;

  struct Ports {
    const raft::RaftCore& core;
    CommitApplier& applier;
    const ServingState& serving_state;
    controller::ActiveController& controller;
    ReadOffsets& read_offsets;
    PeerTransport& transport;
    NodeHost& host;
    std::function<bool()> accepts_commands;
  };
  // `process` is random. `member` has this node's id and the URL of its etcd listener.
  WriteForwarder(Ports ports, uint64_t process, v1::EtcdMemberRecord member);

  void Submit(Now now, std::vector<ForwardedWrite> writes);
  // Handles a batch on the leader.
  void Execute(Now now, const v1::ForwardWritesRequest& request, Done done);

  // Settles and sends batches. Call it at the end of a turn, again after each round of effects.
  void Step(Now now);
  void OnTurnEnded() { has_executed_locally_ = false; }
  TimePoint NextDeadline() const;
  // Fails the writes in flight, because a snapshot does not say whether it contains them.
  void OnSnapshotLoaded();
  // Fails all present and future writes.
  void Stop();

 private:
  using Write = WriteQueue::Write;
  struct Batch {
    std::shared_ptr<const v1::ForwardWritesRequest> request;  // holds the writes' messages
    std::vector<Write> writes;
    size_t unsettled = 0;
    TimePoint filled_at;
    TimePoint first_deadline = kNever;
    TimePoint send_at = kNever;  // kNever while a call is in flight, or after its response
    std::optional<v1::ForwardWritesResponse> response;
  };

  void SettleTagged();
  void SettleBatch(Now now, Batch& batch);
  void Settle(Batch& batch, int index, std::optional<v1::TenantWriteResult> result);
  // Takes an unsettled write out of its batch.
  static Write Take(Batch& batch, int index);
  void Requeue(Batch& batch);
  void MaybeRegister(Now now);
  // Returns when the next batch may be sent, or kNever if that depends on an event.
  TimePoint NextBatch() const;
  // Returns false if no write may be sent.
  bool Fill(Now now, v1::ForwardWritesRequest& request, Batch& batch);
  void Send(Now now, Batch& batch);
  void OnResponse(Now now, int64_t number, absl::StatusOr<v1::ForwardWritesResponse> response);

  const Ports ports_;
  const uint64_t process_;
  const v1::EtcdMemberRecord member_;
  WriteQueue queue_;
  std::map<int64_t, Batch> batches_;  // by number
  int64_t last_number_ = 0;
  TimePoint next_registration_;
  Now last_step_;
  bool has_executed_locally_ = false;  // in this turn
  bool is_stopped_ = false;
};

}  // namespace kvorum
