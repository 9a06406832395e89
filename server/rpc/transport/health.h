#pragma once

#include <grpcpp/health_check_service_interface.h>

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "server/base/mutex.h"
#include "server/node/ports.h"

namespace kvorum::rpc {

// What grpc.health.v1 answers: "" and "liveness" (the process works), "readiness" (it has
// caught up, leads or follows a leader, and has no stuck loop), "leader" (this node is the active
// controller). Observes the node; any thread. Owned by the composition root, outlives the servers.
class Health : public NodeObserver {
 public:
  Health();

  void OnRaftTrace(const raft::RaftTrace&) override {}
  void OnLeadership(const raft::LeadershipChange& change) override;
  void OnActiveController(Epoch, bool active) override {
    is_leader_ = active;
    Set("leader", active);
  }
  void OnReadiness(bool is_ready) override EXCLUDES_LOCK(mutex_);
  // Reports whether all loops turn, and whether the process is alive.
  void SetProgress(bool do_loops_turn, bool is_live) EXCLUDES_LOCK(mutex_);

  // Everything but liveness is over: load balancers and probes turn away.
  void BeginShutdown();

  bool is_leader() const { return is_leader_; }
  bool is_ready() const EXCLUDES_LOCK(mutex_);

  // From now on `service` answers with what is known. Null is ignored.
  void Attach(grpc::HealthCheckServiceInterface* service) EXCLUDES_LOCK(mutex_);
  void DetachAll() EXCLUDES_LOCK(mutex_);

  // Calls `listener` on the node loop with the epoch of each new leader. Null removes it, and waits
  // for a call in progress.
  void SetLeaderListener(std::function<void(Epoch)> listener) EXCLUDES_LOCK(listener_mutex_);

 private:
  void Set(const std::string& name, bool serving) EXCLUDES_LOCK(mutex_);
  void SetLocked(const std::string& name, bool serving) REQUIRES_LOCK(mutex_);

  std::atomic<bool> is_leader_ = false;
  mutable Mutex mutex_;
  std::map<std::string, bool> serving_ GUARDED_BY(mutex_);
  std::vector<grpc::HealthCheckServiceInterface*> services_ GUARDED_BY(mutex_);
  bool shutting_down_ GUARDED_BY(mutex_) = false;
  bool is_node_ready_ GUARDED_BY(mutex_) = false;
  bool do_loops_turn_ GUARDED_BY(mutex_) = true;
  Mutex listener_mutex_;
  std::function<void(Epoch)> leader_listener_ GUARDED_BY(listener_mutex_);
};

}  // namespace kvorum::rpc
