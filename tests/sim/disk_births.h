#pragma once

#include <map>

#include "server/base/random.h"
#include "server/identity/identity_claim.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

// The births (server/identity) of the first voters' disks, in half of the seeds as if they had been
// formatted from one list: in any order, with some that were not waited for. When one of them is
// lost later, an empty disk comes first under its identity, and asks around; it must never be born
// as long as that identity is a voter's. Owned by the simulation.
class DiskBirths {
 public:
  explicit DiskBirths(World& world);

  // The disk `lost` is gone; its machine is down.
  void OnLost(const ReplicaKey& lost);

  // An empty disk under an old identity is in the machine, and asks whomever it reaches. False:
  // there is none, or it has given up and somebody has given it an identity of its own.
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
  Random random_;  // of its own: a seed without lists is as it was before
  const bool has_list_;
  std::map<ReplicaKey, IdentityClaim> born_;  // disks that are there since the beginning
  std::map<NodeId, EmptyDisk> empty_;
};

}  // namespace kvorum::sim
