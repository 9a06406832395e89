#include "tests/sim/checkers/lock_checker.h"

#include <algorithm>

#include "server/base/check.h"
#include "tests/sim/checkers/checks.h"
#include "tests/sim/sim_process.h"

namespace kvorum::sim {

void LockChecker::OnOpened(const SimProcess& process, const std::string& session_id,
                           const Sent& sent) {
  world_.checks->SyncCommits(process);
  Sweep();
  KVORUM_CHECK(sessions_.contains(session_id),
               "invariant 23 AckDurable: session {} is answered and not committed", session_id);
  Session& session = sessions_.at(session_id);
  session.renewed = std::max(session.renewed, sent.at);
  CheckTime(session_id);
}

void LockChecker::OnRenewed(const SimProcess& process, const std::string& session_id,
                            const Sent& sent) {
  KVORUM_CHECK(process.node().core().epoch() >= sent.epoch,
               "invariant 47 SessionTime: the leader of epoch {} renews {}, asked when {} led",
               process.node().core().epoch(), session_id, sent.epoch);
  OnOpened(process, session_id, sent);
}

void LockChecker::OnRenewedForFollower(const SimProcess& leader, const std::string& session_id) {
  KVORUM_CHECK(leader.node().active_controller().is_active(),
               "invariant 47 SessionTime: {} renews {} although it is not the active controller",
               leader.id(), session_id);
  Sweep();
  Sent& confirmed = sessions_.at(session_id).confirmed;
  confirmed = {world_.queue.now(), std::max(confirmed.epoch, leader.node().core().epoch())};
}

void LockChecker::OnRenewedThrough(const SimProcess& follower, const std::string& session_id,
                                   const Sent& sent) {
  OnOpened(follower, session_id, sent);
  const Sent& confirmed = sessions_.at(session_id).confirmed;
  KVORUM_CHECK(confirmed.at >= sent.at && confirmed.epoch >= sent.epoch,
               "invariant 47 SessionTime: {} renews {}, which no leader of epoch {} or later has "
               "confirmed since the request was sent",
               follower.id(), session_id, sent.epoch);
  world_.log.Hit(Mark::kRenewalForwarded);
}

void LockChecker::OnGranted(const SimProcess& process, const std::string& session_id,
                            int64_t number) {
  world_.checks->SyncCommits(process);
  Sweep();
  KVORUM_CHECK(grants_.contains(number) && grants_.at(number) == session_id,
               "invariant 46 OneHolder: {} is told number {}, which the log has not given it",
               session_id, number);
}

void LockChecker::OnCloseSent(const std::string& session_id) {
  Sweep();
  sessions_.at(session_id).is_given_up = true;
}

void LockChecker::Sweep() {
  for (; next_batch_ < world_.ghost.batches().size(); ++next_batch_) {
    const GhostBatch& batch = world_.ghost.batches()[next_batch_];
    for (const v1::MetadataRecord& record : batch.records) {
      if (record.entry().namespace_() == kLockNamespace) {
        TakeEntry(record.entry());
      } else if (record.has_session()) {
        TakeSession(record.session());
      } else if (record.has_remove_session()) {
        TakeEnd(record.remove_session().session_id());
      }
    }
    for (const auto& [key, lock] : locks_) {
      const StoredEntry* entry = batch.image->entries().Find(key, kLockNamespace);
      KVORUM_CHECK((entry == nullptr ? 0 : entry->lock_number()) == lock.number,
                   "invariant 46 OneHolder: at {} the entry {} is not that of number {}",
                   batch.batch.end_offset(), key, lock.number);
    }
  }
}

void LockChecker::TakeEntry(const v1::EntryRecord& entry) {
  if (entry.key().starts_with(kGuardedPrefix)) {
    const int64_t held = locks_[entry.key().substr(sizeof kGuardedPrefix - 1)].number;
    KVORUM_CHECK(std::stoll(entry.value()) == held,
                 "invariant 46 OneHolder: {} is written while the lock has number {}",
                 entry.ShortDebugString(), held);
    world_.log.Hit(Mark::kGuardedWrite);
    return;
  }
  Lock& lock = locks_[entry.key()];
  KVORUM_CHECK(lock.number == 0 && sessions_.at(entry.session_id()).ended == kNever,
               "invariant 46 OneHolder: {} is granted over number {}, or to a session that ended",
               entry.ShortDebugString(), lock.number);
  KVORUM_CHECK(grants_.lower_bound(entry.lock_number()) == grants_.end(),
               "invariant 46 OneHolder: number {} follows {}", entry.lock_number(),
               grants_.rbegin()->first);
  if (!lock.queue.empty()) {
    KVORUM_CHECK(lock.queue.front() == entry.session_id(),
                 "invariant 48 FirstComeFirst: {} is granted while {} is first",
                 entry.ShortDebugString(), lock.queue.front());
    lock.queue.pop_front();
    world_.log.Hit(Mark::kLockHandedOn);
  }
  lock.number = entry.lock_number();
  grants_[lock.number] = entry.session_id();
}

void LockChecker::TakeSession(const v1::SessionRecord& session) {
  sessions_[session.session_id()].ttl = std::chrono::milliseconds(session.ttl_ms());
  if (!session.awaited_key().empty()) {
    locks_[session.awaited_key()].queue.push_back(session.session_id());
  }
}

void LockChecker::TakeEnd(const std::string& session_id) {
  Session& session = sessions_.at(session_id);
  session.ended = world_.queue.now();
  CheckTime(session_id);
  for (auto& [key, lock] : locks_) {
    std::erase(lock.queue, session_id);
    if (lock.number != 0 && grants_.at(lock.number) == session_id) {
      lock.number = 0;
      world_.log.Hit(session.is_given_up ? Mark::kLockReleased : Mark::kLockExpired);
    }
  }
}

void LockChecker::CheckTime(const std::string& session_id) const {
  constexpr int64_t kWhole = 1'000'000;
  const Session& session = sessions_.at(session_id);
  const Duration promised = session.ttl / (kWhole + world_.fastest_clock_ppm) * kWhole;
  KVORUM_CHECK(session.is_given_up || session.ended >= session.renewed + promised,
               "invariant 47 SessionTime: {} ended {} ns after a renewal was sent, not {}",
               session_id, (session.ended - session.renewed).count(), promised.count());
}

void LockChecker::CheckEnd() {
  Sweep();
  for (const auto& [id, session] : sessions_) {
    KVORUM_CHECK(session.ended != kNever, "invariant 47 SessionTime: {} never expires", id);
  }
}

}  // namespace kvorum::sim
