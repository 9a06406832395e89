#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"

// Plans replica moves. Brokers and partitions are identified by their indexes in the Cluster.
namespace kvorum::balance {

using Replicas = absl::InlinedVector<int32_t, 4>;

inline constexpr int32_t kNoBroker = -1;

inline bool Has(const Replicas& replicas, int32_t broker) {
  return std::find(replicas.begin(), replicas.end(), broker) != replicas.end();
}

// The risks that the operator has accepted for one goal.
struct Consent {
  bool by_count = false;  // sizes may be unknown
  bool accepts_write_pause = false;
};

enum class Role : uint8_t {
  kActive,    // can gain and lose replicas
  kAbsent,    // is expected to become active again, so a rebalance waits for it
  kResting,   // keeps its replicas and gains none
  kRemoving,  // loses all its replicas
  kLost,      // is dead, and its replicas are replaced
};

// A volume that is over the disk limit.
struct FullDisk {
  int64_t excess = 0;  // the bytes that should leave it
  std::vector<int32_t> partitions = {};
};

struct Broker {
  Role role = Role::kActive;
  std::string rack = {};
  int64_t capacity = 0;              // in bytes; 0 if its sizes are unknown
  int64_t room = 0;                  // the bytes that it can receive without passing the disk limit
  int64_t room_for_one = INT64_MAX;  // the same for a single replica, which lies on one volume
  bool is_elastic = false;           // its capacity does not determine its share
  std::vector<FullDisk> full_disks = {};
  Consent consent = {};  // of its removal
};

struct Partition {
  int32_t topic = 0;       // topics are numbered from 0
  Replicas replicas = {};  // preferred leader first; never empty
  Replicas in_sync = {};
  Replicas pinned = {};    // replicas that a rebalance must not move again
  Replicas intended = {};  // its final replicas in the plan that is being resumed, or empty
  int32_t leader = kNoBroker;
  int64_t bytes = -1;     // -1 if unknown
  double write_rate = 0;  // in bytes per second; 0 if unknown
  int32_t min_isr = 1;
  int32_t factor = 0;        // the requested replication factor, or 0
  Consent consent = {};      // of that request
  bool is_held = false;      // it cannot move now, for a reason that the caller knows
  bool is_excluded = false;  // only a repair may move it
};

// The changes of leaders that a plan may make. Each value includes the previous one.
enum class LeaderWork : uint8_t {
  kNone,
  kElect,           // elects the preferred leaders
  kSpreadIfUneven,  // changes them if a broker is outside the tolerance
  kSpread,          // evens them out well within the tolerance
};

struct Cluster {
  std::vector<Broker> brokers;
  std::vector<Partition> partitions;
  // By topic: the only brokers that may receive its replicas, in any order. A topic without an
  // entry can use all brokers. A replica on another broker counts towards no share, and moves only
  // for a repair, for the racks or off a full disk.
  std::map<int32_t, std::vector<int32_t>> eligible_brokers;
  std::optional<Consent> rebalance;  // present if a rebalance is requested
  LeaderWork leader_work = LeaderWork::kSpreadIfUneven;
  // If true, the plan follows the `intended` replicas, and adds only the repairs that they lack.
  bool resumes = false;
  // If true, a replica waits for a resting broker rather than move to a more crowded rack.
  bool awaits_resting_brokers = true;
};

// The purpose of a move, in order of priority. The first three are repairs.
enum class Goal : uint8_t { kHeal, kRemove, kFactor, kRacks, kLoad, kLeaders };

enum class Obstacle : uint8_t {
  kHeld,
  kNoDestination,  // no broker is available, or only one that would weaken the rack spread
  kNoSizes,
  kNoSpace,
  kWritePause,
  kOutOfSync,  // one of its replicas must catch up first
};

// A move for kLeaders copies nothing. It reorders the replicas if necessary, and elects the first.
struct Move {
  int32_t partition = 0;
  Replicas replicas;  // before the move
  Replicas target;
  Goal goal = Goal::kLoad;
  std::optional<Obstacle> waits_for = std::nullopt;  // set if it cannot start yet
};

struct Blocked {
  int32_t partition = 0;
  Obstacle obstacle = Obstacle::kHeld;
};

struct Load {
  int64_t bytes = 0;
  int32_t replicas = 0;
  int32_t leaders = 0;    // preferred
  double write_rate = 0;  // of those
};

// A goal of a rebalance that the plan misses, with one example.
struct Shortfall {
  enum class Kind : uint8_t { kDiskLimit, kRacks, kReplicas, kBytes, kLeaders, kWrites };

  Kind kind = Kind::kBytes;
  int32_t broker = 0;
  std::optional<int32_t> topic = std::nullopt;  // set if the amounts are those of one topic
  double amount = 0;
  double share = 0;
};

struct MovePlan {
  // In order of priority. Only the moves of one partition depend on each other, because no move
  // counts on space that another one frees.
  std::vector<Move> moves;
  std::vector<Blocked> blocked;       // partitions that need a repair for which there is no move
  std::vector<Load> loads;            // of each broker after all moves
  std::vector<int32_t> awaited;       // brokers that keep a rebalance from being planned
  std::vector<int32_t> without_rack;  // active brokers that lack a rack although others have one
  std::vector<Shortfall> shortfalls;  // empty if the plan is resumed or awaits a broker
};

// Returns all moves that the goals require. The result depends only on `cluster`.
MovePlan PlanMoves(const Cluster& cluster);

}  // namespace kvorum::balance
