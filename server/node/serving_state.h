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

// Builds response headers and checks whether this node can serve a request. Owned by Node; loop
// thread only.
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

  // Returns INCONSISTENT_CLUSTER_ID if `cluster_id` is neither empty nor this cluster's id.
  absl::Status CheckCluster(const std::string& cluster_id) const;
  // Returns SHUTTING_DOWN if this node is stopping, has failed or has lost its directory.
  absl::Status CheckServes() const;
  static absl::Status ShuttingDown();
  // Returns an error if this node has no leader, and its peers have another history or generation.
  absl::Status CheckNotSuperseded() const;
  // Returns OK only on the active controller of that cluster.
  absl::Status CheckLeads(const std::string& cluster_id) const;
  // Returns the error for a request that needs the active controller. It names the leader, or says
  // why there is none.
  absl::Status NotLeader() const;
  // Returns true if the controller is active and not paused, and Raft still leads the same epoch.
  bool IsActiveController() const;
  // Returns true if this leader must not append, because it is handing over or its disk is full.
  bool MustRest() const;

  // CheckIsPosition checks that `position` is well-formed and of this generation. CheckIsOnLog
  // checks that it is part of this log.
  absl::Status CheckIsPosition(const v1::Position& position) const;
  absl::Status CheckIsOnLog(const v1::Position& position) const;

  // Marks the node as caught up once it has a leader and has applied the high watermark.
  void OnApplied();
  bool has_caught_up() const { return has_caught_up_; }
  void BeginDraining() { is_draining_ = true; }
  bool is_draining() const { return is_draining_; }
  void NoteDirectoryDeleted() { is_directory_deleted_ = true; }
  bool is_directory_deleted() const { return is_directory_deleted_; }
  bool has_failed() const { return facts_.executor.failed(); }

 private:
  const Facts facts_;
  bool has_caught_up_ = false;
  bool is_draining_ = false;
  bool is_directory_deleted_ = false;
};

}  // namespace kvorum
