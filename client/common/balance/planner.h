#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"

// Plans replica moves. Brokers and partitions are identified by their indexes in the Cluster.
namespace kvorum::balance {

using Replicas = absl::InlinedVector<int32_t, 4>;

// The risks that the operator has accepted for one goal.
struct Consent {
  bool by_count = false;  // sizes may be unknown
  bool accepts_write_pause = false;
};

enum class Role : uint8_t {
  kActive,    // can gain and lose replicas
  kResting,   // keeps its replicas and gains none
  kRemoving,  // loses all its replicas
  kLost,      // is dead, and its replicas are replaced
};

struct Broker {
  Role role = Role::kActive;
  std::string rack = {};
  int64_t capacity = 0;  // in bytes; 0 if its sizes are unknown
  int64_t room = 0;      // the bytes that it can receive without passing the disk limit
  Consent consent = {};  // of its removal
};

struct Partition {
  int32_t topic = 0;       // topics are numbered from 0
  Replicas replicas = {};  // preferred leader first; never empty
  Replicas in_sync = {};
  Replicas pinned = {};  // replicas that a rebalance must not move again
  int64_t bytes = -1;    // -1 if unknown
  int32_t min_isr = 1;
  int32_t factor = 0;    // the requested replication factor, or 0
  Consent consent = {};  // of that request
  bool is_busy = false;  // it is already moving to `replicas`, so a rebalance skips it
  bool is_held = false;  // it must not move, for a reason that the caller knows
};

struct Cluster {
  std::vector<Broker> brokers;
  std::vector<Partition> partitions;
  double disk_limit = 0.8;
  std::optional<Consent> rebalance;  // present if a rebalance is requested
  bool wants_exact_counts = false;   // otherwise counts within 10% of the mean are balanced
  // If true, a replica waits for a resting broker rather than move to a more crowded rack.
  bool awaits_resting_brokers = true;
};

// The purpose of a move, in order of priority.
enum class Goal : uint8_t { kHeal, kRemove, kFactor, kRacks, kLoad, kLeaders };

struct Move {
  int32_t partition = 0;
  Replicas replicas;  // before the move
  Replicas target;
  Goal goal = Goal::kLoad;
};

enum class Obstacle : uint8_t {
  kHeld,
  kNoBroker,  // no other broker is available, or only one that would weaken the rack spread
  kNoSizes,
  kNoSpace,
  kWritePause,
  kOutOfSync,  // a replica cannot be dropped while another one is out of sync
};

struct Blocked {
  int32_t partition = 0;
  Obstacle obstacle = Obstacle::kHeld;
};

struct Load {
  int64_t bytes = 0;
  int32_t replicas = 0;
  int32_t leaders = 0;  // preferred
};

struct MovePlan {
  // In order of priority. Only the moves of one partition depend on each other, because no move
  // counts on space that another one frees.
  std::vector<Move> moves;
  std::vector<Blocked> blocked;  // partitions that must move and cannot
  std::vector<Load> loads;       // of each broker after all moves
  bool lacks_sizes = false;      // the rebalance needs the sizes of all active brokers
};

// Returns all moves that the goals require. The result depends only on `cluster`.
MovePlan PlanMoves(Cluster cluster);

}  // namespace kvorum::balance
