#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "server/base/random.h"
#include "storage/memory/memory_disk.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Starts copies of controllers' disks while the quorum is healthy: one clone beside its original,
// clones of all disks (a staging copy that can reach production), or an older copy in place of a
// voter's disk. Invariant 44 OneProcess requires that each copy exits on its own within seconds and
// that the leader stays in office. Invariants 3 VoteOnce, 11 QuorumDurable and 9 LeaderCompleteness
// check that no copy is counted. Owned by the nemesis.
class DiskCopies {
 public:
  DiskCopies(World& world, Random random) : world_(world), random_(random) {}

  // Waits a limited time for the quorum to become steady and then starts copies. Copies nothing if
  // it stays unsteady. REQUIRES: no fault is active, and none is injected until `done` runs.
  void Begin(std::function<void()> done);
  // Returns the longest time from Begin until `done` runs.
  Duration longest() const;
  // Stops all copies at the end of the fault phase.
  void Stop();

 private:
  Duration settling_time() const;
  Duration writing_time() const;  // long enough for a voter to acknowledge more

  void Strike();
  void CloneDisks(const std::vector<NodeId>& originals);
  void BeginPutBack(NodeId victim);
  void PutBack(NodeId victim, const MemoryDisk& earlier);
  void Watch(TimePoint deadline);
  void Finish();

  // Returns the leader if its voter set is committed and no handover is expected, or else null.
  SimProcess* SteadyLeader() const;
  // Returns the voters with intact disks among `leader` and the nodes that fetch from it.
  std::vector<NodeId> SteadyVoters(SimProcess& leader) const;

  World& world_;
  Random random_;
  std::function<void()> done_;      // set while a scenario runs
  std::vector<NodeId> copies_;      // machines that must exit
  std::optional<Epoch> led_epoch_;  // the epoch that must not end
  int32_t last_clone_ = 0;
};

}  // namespace kvorum::sim
