#pragma once

#include <string>

#include "server/node/ports.h"
#include "server/observability/metrics.h"

namespace kvorum {

// Turns what raft did into log lines and counters: changes of role at INFO, votes at DEBUG, what
// happens per batch at TRACE. Owned by the composition root; node's loop only.
class RaftObserver : public NodeObserver {
 public:
  RaftObserver(NodeId self, Metrics& metrics) : self_(self), metrics_(metrics) {}

  void OnRaftTrace(const raft::RaftTrace& trace) override;
  void OnLeadership(const raft::LeadershipChange& change) override;
  void OnActiveController(Epoch epoch, bool active) override;
  void OnReadiness(bool) override {}
  void OnSnapshotDamaged(const SnapshotId& id, const absl::Status& status) override;
  void OnSnapshotGivenUp(const absl::Status& status) override;
  void OnDiskLevel(const DiskSpaceMonitor& room) override;
  void OnPropagated(Duration elapsed) override { metrics_.ObservePropagation(elapsed); }
  void OnCommitted(Duration took) override { metrics_.ObserveCommit(took); }
  void OnFencing(BrokerId broker, std::string_view reason) override;
  void OnAudited(const std::string& line) override;
  void OnPolicyViolation(const std::string& line) override;
  void OnSlowWrite(const std::string& line) override;
  void OnServiceEvent(const std::string& line) override;

 private:
  const NodeId self_;
  Metrics& metrics_;
};

}  // namespace kvorum
