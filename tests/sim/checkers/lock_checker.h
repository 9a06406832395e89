#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "tests/sim/world.h"

namespace kvorum::sim {

inline constexpr char kLockNamespace[] = "locks";
// The entry that a lock guards has this before the lock's key; its values begin with the number.
inline constexpr char kGuardedPrefix[] = "guarded/";

// Invariants 46 OneHolder, 47 SessionTime and 48 FirstComeFirst: holds the committed log, on plain
// maps of its own, against what holders were told. Owned by the simulation.
class LockChecker {
 public:
  explicit LockChecker(World& world) : world_(world) {}

  // When a request left its client, and the newest epoch in which something was committed by then.
  struct Sent {
    TimePoint at;
    Epoch epoch;
  };
  Sent Now() const { return {world_.queue.now(), world_.ghost.end().epoch}; }

  // Answers, as they leave `process`.
  void OnOpened(const SimProcess& process, const std::string& session_id, const Sent& sent);
  void OnRenewed(const SimProcess& process, const std::string& session_id, const Sent& sent);
  // A follower answers a renewal. That counts only if a leader has confirmed it since `sent`.
  void OnRenewedThrough(const SimProcess& follower, const std::string& session_id,
                        const Sent& sent);
  void OnRenewedForFollower(const SimProcess& leader, const std::string& session_id);
  void OnGranted(const SimProcess& process, const std::string& session_id, int64_t number);
  // Its client gives up what it was promised.
  void OnCloseSent(const std::string& session_id);

  // Takes in what was committed since. The more often, the more exactly ends of sessions are timed.
  void Sweep();
  // Long after the last renewal.
  void CheckEnd();

 private:
  struct Session {
    Duration ttl{};
    TimePoint renewed;  // when the newest request that was answered OK was sent
    TimePoint ended = kNever;
    bool is_given_up = false;
    Sent confirmed;  // the latest time and epoch at which a leader renewed it for a follower
  };
  struct Lock {
    int64_t number = 0;  // 0: free
    std::deque<std::string> queue;
  };

  void TakeEntry(const v1::EntryRecord& entry);
  void TakeSession(const v1::SessionRecord& session);
  void TakeEnd(const std::string& session_id);
  void CheckTime(const std::string& session_id) const;

  World& world_;
  size_t next_batch_ = 0;
  std::map<std::string, Session> sessions_;
  std::map<std::string, Lock> locks_;
  std::map<int64_t, std::string> grants_;  // to which session each number went
};

}  // namespace kvorum::sim
