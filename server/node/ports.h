#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "kvorum/v1/raft.pb.h"
#include "server/base/budget.h"
#include "server/base/time.h"
#include "server/metadata/metadata_image.h"
#include "server/publish/committed_update.h"
#include "server/publish/freshness.h"
#include "server/publish/update_publisher.h"
#include "server/raft/effects.h"
#include "server/raft/events.h"

namespace kvorum {

class DiskSpaceMonitor;  // disk_space_monitor.h

// Gives raft an event, which may make effects that the end of the turn carries out.
using StepRaft = std::function<void(Now, raft::Event)>;

// What Node needs from its surroundings. Production implements these with threads and gRPC, the
// simulator with a virtual clock and a fake network. All are called on the loop and must not call
// back into the node inside the call.

// Carries requests to other controllers. Each ends in exactly one Node::HandleRaftResponse or
// Node::HandleSendFailure, unless a newer request to the same peer replaced it.
class PeerTransport {
 public:
  virtual ~PeerTransport() = default;
  virtual void Send(raft::SendRequest request) = 0;

  // Asks `leader` for a read barrier, beside what raft has in flight. `done` comes once, on any
  // thread, never inside the call. False: this transport carries none, and `done` is dropped.
  using BarrierDone = std::function<void(absl::StatusOr<v1::ReadBarrierResponse>)>;
  virtual bool SendReadBarrier(const raft::Voter&, v1::ReadBarrierRequest, BarrierDone) {
    return false;
  }
  // Forwards a batch of the tenants' writes, under the same rules. The error is OUT_OF_RANGE if a
  // proxy has refused the batch for its size.
  using WritesDone = std::function<void(absl::StatusOr<v1::ForwardWritesResponse>)>;
  virtual bool SendWrites(const raft::Voter&,
                          const std::shared_ptr<const v1::ForwardWritesRequest>&,
                          const WritesDone&) {
    return false;
  }
};

// The thread (or the virtual processor) a node lives on.
class NodeHost {
 public:
  virtual ~NodeHost() = default;

  // Runs `task` later on the node's loop, before client work. Any thread.
  virtual void Post(std::function<void(Now)> task) = 0;
  // The same, but the calling thread may run the turn instead of waking the loop's. For one that
  // holds no lock and has nothing else to do.
  virtual void RunOrPost(std::function<void(Now)> task) { Post(std::move(task)); }
  // Continues a client request that has been waiting. A host with queues runs `task` when it is the
  // turn of `owner`, so that many requests that become ready together cannot occupy the loop.
  virtual void Resume(Now now, BudgetOwner /*owner*/, std::function<void(Now)> task) { task(now); }
  // Runs `work`, which can take seconds, off the loop, and afterwards `then` on the loop.
  virtual void RunInBackground(std::function<void()> work, std::function<void(Now)> then) {
    work();
    Post(std::move(then));
  }

  // A write or a read of the log failed: the node does nothing any more. Production exits with
  // kExitStorageFailed.
  virtual void OnStorageFailure(const absl::Status& status) = 0;

  // This replica cannot take part in the quorum, so the node does nothing any more.
  // Production exits with kExitBadDirectory.
  virtual void OnRetired(Retirement why) = 0;
};

// Where committed metadata goes: the publish loop's inbox. In order, nothing left out.
class CommitFeed {
 public:
  virtual ~CommitFeed() = default;
  virtual void OnCommit(publish::CommittedUpdate update) = 0;
  virtual void OnImage(std::shared_ptr<const MetadataImage> image) = 0;
  virtual void OnLeader(publish::LeaderView leader) = 0;
  virtual void OnFreshness(publish::Freshness) {}
};

// Sees what happens: logs, counters, health, checkers.
class NodeObserver {
 public:
  virtual ~NodeObserver() = default;
  virtual void OnRaftTrace(const raft::RaftTrace& trace) = 0;
  virtual void OnLeadership(const raft::LeadershipChange& change) = 0;
  // This node began (active) or ceased to be the active controller of `epoch`.
  virtual void OnActiveController(Epoch epoch, bool active) = 0;
  // This node began or ceased to be of use to clients: it has caught up once, and leads or hears
  // its leader.
  virtual void OnReadiness(bool is_ready) = 0;
  // This node is exposed and has applied a tenant's credential, so its process must end.
  virtual void OnCredentialsExposed() {}
  // The data directory is deleted, so this node has left the quorum. Its process must keep running.
  virtual void OnDirectoryDeleted(const absl::Status&) {}
  // A frozen snapshot can't be read any more. The node goes on, and puts a new one in its place.
  virtual void OnSnapshotDamaged(const SnapshotId&, const absl::Status&) {}
  // A snapshot that was made or received here could not be written: another is tried later.
  virtual void OnSnapshotGivenUp(const absl::Status&) {}
  // The disk has more room than before, or less.
  virtual void OnDiskLevel(const DiskSpaceMonitor&) {}
  // Every broker that serves has applied a commit of this active controller, so long after it. A
  // sample: one commit is followed at a time.
  virtual void OnPropagated(Duration) {}
  // A majority has a batch that this leader appended so long ago.
  virtual void OnCommitted(Duration) {}
  // Somebody changed what decides who may do what, or the quorum, as `line` says. On the leader.
  virtual void OnAudited(const std::string& /*line*/) {}
  // A topic violates a policy in warning mode, or its creation was refused. On the leader.
  virtual void OnPolicyViolation(const std::string& /*line*/) {}
  // A write took long, and `line` has its timeline. On the leader.
  virtual void OnSlowWrite(const std::string& /*line*/) {}
  virtual void OnFencing(BrokerId /*broker*/, std::string_view /*reason*/) {}
  // A node of an exclusive topic has crashed, or partitions move or are parked. On the leader.
  virtual void OnServiceEvent(const std::string& /*line*/) {}
};

}  // namespace kvorum
