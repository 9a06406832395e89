#pragma once

#include <limits>

#include "server/commands/partitions/partition_change.h"

// The states of an exclusive partition (metadata rule X6):
//
//   state        replicas         isr              leader
//   unassigned   kNoOwner                          none
//   assigned     owner            owner            owner
//   preparing    owner, target    owner            owner
//   ready        owner, target    owner, target    owner
namespace kvorum {

// The replica of an unassigned partition, because the records require one.
inline constexpr BrokerId kNoOwner{std::numeric_limits<int32_t>::max()};

// Returns the node that leads the partition once its move has ended, or kNoOwner.
inline BrokerId PlannedOwner(const Partition& partition) {
  return partition.leader != kNoLeader || partition.is_reassigning() ? partition.replicas.back()
                                                                     : kNoOwner;
}

inline bool IsTargetReady(const Partition& partition) { return partition.isr.size() > 1; }

// Returns the state "assigned", or "unassigned" if `owner` is kNoOwner.
inline PartitionTarget AssignedTo(BrokerId owner, const Partition& partition) {
  PartitionTarget state(partition);
  state.replicas = {owner};
  state.isr = owner == kNoOwner ? BrokerList() : state.replicas;
  state.adding.clear();
  state.removing.clear();
  return state;
}

// Returns the state "preparing" or "ready". REQUIRES: another node leads the partition.
inline PartitionTarget MovingTo(BrokerId target, const Partition& partition, bool is_ready) {
  PartitionTarget state(partition);
  state.replicas = {partition.leader, target};
  state.removing = {partition.leader};
  state.adding = {target};
  state.isr = is_ready ? state.replicas : state.removing;
  return state;
}

}  // namespace kvorum
