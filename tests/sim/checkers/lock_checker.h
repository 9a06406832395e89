#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>

#include "tests/sim/world.h"

namespace kvorum::sim {

inline constexpr char kLockNamespace[] = "locks";
// The key of the entry that a lock guards is this prefix plus the lock's key. The entry's values
// begin with the fencing token.
inline constexpr char kGuardedPrefix[] = "guarded/";

// Checks invariants 46 OneHolder, 47 SessionTime and 48 FirstComeFirst. It replays the committed
// log into its own maps and compares them with the responses to lock holders. Owned by the
// simulation.
class LockChecker {
 public:
  explicit LockChecker(World& world) : world_(world) {}

  // The time at which a client sent a request, and the newest epoch that had a commit by then.
  struct Sent {
    TimePoint at;
    Epoch epoch;
  };
  Sent Now() const { return {world_.queue.now(), world_.ghost.end().epoch}; }

  // These record responses at the moment they leave `process`.
  void OnOpened(const SimProcess& process, const std::string& session_id, const Sent& sent);
  void OnRenewed(const SimProcess& process, const std::string& session_id, const Sent& sent);
  // Records a follower's response to a renewal, which is valid only if a leader has confirmed it
  // since `sent`.
  void OnRenewedThrough(const SimProcess& follower, const std::string& session_id,
                        const Sent& sent);
  void OnRenewedForFollower(const SimProcess& leader, const std::string& session_id);
  void OnGranted(const SimProcess& process, const std::string& session_id, int64_t number);
  // Records that the client has given up the session's guarantees.
  void OnCloseSent(const std::string& session_id);

  // Processes new commits. More frequent calls time the ends of sessions more precisely.
  void Sweep();
  // Runs the final checks. Call it long after the last renewal.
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
    int64_t number = 0;  // the fencing token, or 0 if the lock is free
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
  std::map<int64_t, std::string> grants_;  // the session that got each fencing token
};

}  // namespace kvorum::sim
