#pragma once

#include <map>

#include "server/base/random.h"
#include "server/identity/identity_claim.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// Simulates the identity claims (server/identity) of the initial voters' disks. In half of the
// seeds, the disks are formatted from one voter list and claim their identities in any order,
// without waiting for every peer. If such a disk is lost later, an empty disk first starts under
// its identity and queries the peers. That claim must never succeed while the identity belongs to a
// voter. Owned by the simulation.
class DiskBirths {
 public:
  explicit DiskBirths(World& world);

  // Records the loss of the disk `lost`, whose machine is down.
  void OnLost(const ReplicaKey& lost);

  // Lets the machine's empty disk query the reachable peers about the old identity that it claims.
  // Returns false if there is no such disk, or if it gave up and an operator gave it a new
  // identity.
  bool AsksAround(NodeId node);

 private:
  struct EmptyDisk {
    ReplicaKey identity;
    IdentityClaim birth;
    int rounds = 0;
  };

  std::set<ReplicaKey> OthersThan(const ReplicaKey& key) const;
  void BearAll();
  bool Reaches(NodeId from, NodeId to) const;
  ClaimAnswer Answer(const ReplicaKey& voter, const EmptyDisk& asker);

  World& world_;
  Random random_;  // separate, so that seeds without a voter list are unaffected
  const bool has_list_;
  std::map<ReplicaKey, IdentityClaim> born_;  // the original disks that still exist
  std::map<NodeId, EmptyDisk> empty_;
};

}  // namespace kvorum::sim
