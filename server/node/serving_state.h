#pragma once

#include <string>

#include "absl/status/status.h"
#include "kvorum/v1/common.pb.h"
#include "server/controller/active_controller.h"
#include "server/node/commit_applier.h"
#include "server/node/disk_space_monitor.h"
#include "server/node/effect_executor.h"
#include "server/node/freshness_tracker.h"
#include "server/node/known_peers.h"
#include "server/raft/raft_core.h"

namespace kvorum {

// Where this node stands in its cluster, on its log and in its own life, as callers are told it: in
// the header of every answer, and in the errors of who has come to the wrong node, or too late.
// Owned by Node; loop thread only.
class ServingState {
 public:
  struct Facts {
    const raft::RaftConfig& config;
    const raft::RaftCore& core;
    const CommitApplier& applier;
    const controller::ActiveController& controller;
    const KnownPeers& peers;
    const DiskSpaceMonitor& room;
    const EffectExecutor& executor;
    const FreshnessTracker& freshness;
  };
  explicit ServingState(const Facts& facts) : facts_(facts) {}

  v1::ResponseHeader MakeHeader() const;

  // INCONSISTENT_CLUSTER_ID if `cluster_id` is another's; empty: not checked.
  absl::Status CheckCluster(const std::string& cluster_id) const;
  // SHUTTING_DOWN once this node stops, or has failed.
  absl::Status CheckServes() const;
  static absl::Status ShuttingDown();
  // Returns an error if another generation has replaced the one that this node belongs to.
  absl::Status CheckNotSuperseded() const;
  // OK only on the active controller of that cluster.
  absl::Status CheckLeads(const std::string& cluster_id) const;
  // For who needs the active controller, which this node is not: who is, or why nobody is.
  absl::Status NotLeader() const;
  // Raft still leads the controller's epoch, too, and gives it to nobody.
  bool IsActiveController() const;
  // As the leader this node appends nothing: somebody else takes over, or there is no room.
  bool MustRest() const;

  // Whether `position` can be one of this log, and whether it is known to be.
  absl::Status CheckIsPosition(const v1::Position& position) const;
  absl::Status CheckIsOnLog(const v1::Position& position) const;

  // Once this node has applied what was known to be committed it knows what it is asked for.
  void OnApplied();
  bool has_caught_up() const { return has_caught_up_; }
  void BeginDraining() { is_draining_ = true; }
  bool is_draining() const { return is_draining_; }
  bool has_failed() const { return facts_.executor.failed(); }

 private:
  const Facts facts_;
  bool has_caught_up_ = false;
  bool is_draining_ = false;
};

}  // namespace kvorum
