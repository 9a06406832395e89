#include "server/raft/leadership.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/base/check.h"
#include "server/base/mutants.h"
#include "server/raft/fetch_answer.h"
#include "server/raft/membership.h"
#include "server/raft/outbox.h"
#include "server/raft/peers.h"
#include "server/raft/reads.h"
#include "server/raft/transfer.h"
#include "server/raft/transitions.h"
#include "server/raft/voter_process.h"
#include "storage/types/record_batch.h"

namespace kvorum::raft {
namespace {

// Of mutant R15: whoever fetches counts, voter or not.
Offset EndOfAnyMajority(const RaftState& state, const Leader& leader) {
  std::vector<Offset> ends = {state.log.durable_end()};
  for (const auto& [key, progress] : leader.progress) {
    ends.push_back(progress.log_end_offset().value_or(Offset(0)));
  }
  std::sort(ends.rbegin(), ends.rend());
  return ends[std::min(ends.size(), Voters(state).majority()) - 1];
}

// The voters' durable ends, self included only by what is synced (Raft thesis §10.2.1).
Offset MajorityEnd(const RaftState& state, const Leader& leader) {
  KVORUM_MUTANT(R15, return EndOfAnyMajority(state, leader));
  return MajorityValue<Offset>(Voters(state), [&](const Voter& voter) {
    if (voter.key == state.config.self) {
      KVORUM_MUTANT(R03, return state.log.end());
      return state.log.durable_end();
    }
    const auto it = leader.progress.find(voter.key);
    return it == leader.progress.end() ? Offset(0)
                                       : it->second.log_end_offset().value_or(Offset(0));
  });
}

// How long a voter may be silent before this leader counts on it no more (KAFKA-15489).
Duration HearingWindow(const RaftConfig& config) { return config.fetch_timeout * 3 / 2; }

// When the leadership ends unless more voters are heard: a hearing window after the moment since
// which a majority, self included, has been heard.
TimePoint CheckQuorumDeadline(const RaftState& state, const Leader& leader) {
  KVORUM_MUTANT(R17, return kNever);
  const TimePoint heard = LastMajorityContact(state, leader);
  return heard == kNever ? kNever : heard + HearingWindow(state.config);
}

Duration BeginPeriod(const RaftState& state) { return state.config.fetch_timeout / 2; }

// Voters that fetch know their leader; the others are told, at once and then periodically.
TimePoint NextBegin(const RaftState& state, const Leader& leader, const Voter& voter) {
  const auto due = leader.next_begin.find(voter.key.node_id);
  TimePoint at = due == leader.next_begin.end() ? leader.since : due->second;
  const auto it = leader.progress.find(voter.key);
  const bool is_heard = it != leader.progress.end() && it->second.last_contact().has_value();
  if (is_heard && !IsInDoubt(state, voter.key)) {
    at = std::max(at, *it->second.last_contact() + BeginPeriod(state));
  }
  return std::max(at, NextReady(state, voter.key.node_id));
}

void SendBegins(RaftState& state, Leader& leader) {
  for (const auto& [id, voter] : Voters(state).voters()) {
    if (id == state.config.self.node_id || NextBegin(state, leader, voter) > state.now.now) {
      continue;
    }
    leader.next_begin[id] = state.now.now + BeginPeriod(state);
    Send(state, voter,
         BeginQuorumEpochRequest{.header = MakeHeader(state, voter.key),
                                 .leader_epoch = state.epoch},
         state.config.request_timeout);
  }
}

void ForgetSilentObservers(RaftState& state, Leader& leader) {
  const VoterSet& voters = Voters(state);
  if (leader.progress.size() < voters.size()) {
    return;
  }
  std::erase_if(leader.progress, [&](const auto& entry) {
    const auto last = entry.second.last_contact().value_or(leader.since);
    return !voters.Contains(entry.first) && last + kObserverSessionTimeout <= state.now.now;
  });
}

// Adds the newest batch to the answers that reach up to it and have not left yet. Else the first
// append of a turn would travel alone, and the others a round later.
void ExtendAnswers(RaftState& state, Offset old_end) {
  for (SendReply& reply : Emit(state).replies) {
    if (reply.read.has_value() && reply.read->to == old_end) {
      reply.read->to = state.log.end();
      std::get<FetchResponse>(reply.response).log_end_offset = state.log.end();
    }
  }
}

// Before an append. Raft rule F10.
void NotePace(const RaftState& state, Leader& leader) {
  if (leader.high_watermark == state.log.end()) {
    const bool is_prompt = state.now.now < leader.committed_at + kCommitNewsDelay;
    leader.prompt_appends = is_prompt ? std::min(leader.prompt_appends + 1, kBusyAppends) : 0;
  }
}

// Answers the waiting fetches for which the high watermark is news that is due.
void SendCommitNews(RaftState& state, const Leader& leader) {
  WakeFetches(state, [&](const WaitingFetch& fetch) {
    return fetch.high_watermark < leader.high_watermark &&
           CommitNewsDue(leader, fetch.replica, fetch.high_watermark) <= state.now.now;
  });
}

}  // namespace

TimePoint CommitNewsDue(const Leader& leader, const ReplicaKey& replica,
                        std::optional<Offset> its_high_watermark) {
  if (leader.prompt_appends < kBusyAppends) {
    return leader.committed_at;
  }
  const auto it = leader.progress.find(replica);
  const bool is_awaited = it != leader.progress.end() &&
                          its_high_watermark.value_or(Offset(0)) < it->second.awaited_end();
  return leader.committed_at + (is_awaited ? Duration::zero() : kCommitNewsDelay);
}

void OnFollowerWaits(RaftState& state, const ReplicaKey& follower) {
  auto* leader = std::get_if<Leader>(&state.role);
  if (leader != nullptr && leader->progress.contains(follower)) {
    leader->progress.at(follower).set_awaited_end(state.log.end());
    SendCommitNews(state, *leader);
  }
}

void OnAppendRecords(RaftState& state, const AppendRecords& event) {
  KVORUM_CHECK(std::holds_alternative<Leader>(state.role), "append in epoch {} as {}", event.epoch,
               RoleName(RoleOf(state)));
  KVORUM_CHECK(event.epoch == state.epoch, "append for epoch {} in epoch {}", event.epoch,
               state.epoch);
  KVORUM_CHECK(event.record_count >= 1, "append of {} records", event.record_count);
  NotePace(state, std::get<Leader>(state.role));
  const Offset old_end = state.log.end();
  std::vector<RecordBatch> batches;
  batches.push_back(MakeBatch(state.log.end(), event.record_count, state.epoch,
                              /*is_control=*/false, state.now.wall_ms, event.payload,
                              state.log.chain()));
  AppendToLog(state, std::move(batches));
  ExtendAnswers(state, old_end);
  // Before our own sync: followers write in parallel with this disk (Raft thesis §10.2.1).
  WakeFetches(state,
              [&](const WaitingFetch& fetch) { return fetch.fetch_offset < state.log.end(); });
}

void MaybeAdvanceHighWatermark(RaftState& state) {
  auto& leader = std::get<Leader>(state.role);
  const Offset reached = MajorityEnd(state, leader);
  // Only a record of our own epoch commits, and all before it with it (Raft §5.4.2, figure 8).
  bool is_of_own_epoch = reached > leader.epoch_start_offset;
  KVORUM_MUTANT(R04, is_of_own_epoch = true);
  if (!is_of_own_epoch || reached <= leader.high_watermark) {
    return;
  }
  KVORUM_CHECK(reached <= state.log.end(), "high watermark {} above log end {}", reached,
               state.log.end());
  leader.high_watermark = reached;
  leader.committed_at = state.now.now;
  state.high_watermark = reached;
  Emit(state).high_watermark = reached;
  state.log.Prune(reached);
  Trace(state, RaftTraceKind::kHighWatermark, {.offset = reached});
  // Else a commit is learned with the next append or long poll only (KAFKA-13959, KIP-1166).
  KVORUM_MUTANT(R22, return MaybeConfirmReads(state));
  SendCommitNews(state, leader);
  if (leader.prompt_appends == kBusyAppends) {
    state.waiting_fetches.AnswerBy(state.now.now + kCommitNewsDelay);
  }
  MaybeConfirmReads(state);
}

TimePoint LastMajorityContact(const RaftState& state, const Leader& leader) {
  return MajorityValue<TimePoint>(Voters(state), [&](const Voter& voter) {
    if (voter.key == state.config.self) {
      return kNever;
    }
    const auto it = leader.progress.find(voter.key);
    return it == leader.progress.end() ? leader.since
                                       : it->second.last_contact().value_or(leader.since);
  });
}

size_t CountHeard(const RaftState& state, const VoterSet& voters) {
  const auto& leader = std::get<Leader>(state.role);
  const TimePoint since = state.now.now - HearingWindow(state.config);
  size_t heard = 0;
  for (const auto& [id, voter] : voters.voters()) {
    const auto it = leader.progress.find(voter.key);
    const bool is_heard = it != leader.progress.end() && it->second.WasHeardSince(since);
    heard += voter.key == state.config.self || is_heard ? 1 : 0;
  }
  return heard;
}

void PollLeader(RaftState& state) {
  auto& leader = std::get<Leader>(state.role);
  const TimePoint now = state.now.now;
  if (CheckQuorumDeadline(state, leader) <= now) {
    Trace(state, RaftTraceKind::kCheckQuorumFailed);
    BecomeResigned(state);
    return;
  }
  PollMembership(state);
  if (std::holds_alternative<Leader>(state.role)) {
    PollHandOver(state);
  }
  if (!std::holds_alternative<Leader>(state.role)) {
    return;
  }
  SendBegins(state, leader);
  PollRound(state);
  if (state.waiting_fetches.next_deadline() <= now) {
    ForgetSilentObservers(state, leader);
    WakeFetches(state, [&](const WaitingFetch& fetch) { return fetch.deadline <= now; });
  }
}

TimePoint LeaderDeadline(const RaftState& state) {
  const auto& leader = std::get<Leader>(state.role);
  TimePoint earliest =
      std::min({CheckQuorumDeadline(state, leader), state.waiting_fetches.next_deadline(),
                MembershipDeadline(leader), HandOverDeadline(state), SpareRoundDeadline(state)});
  for (const auto& [id, voter] : Voters(state).voters()) {
    if (id != state.config.self.node_id) {
      earliest = std::min(earliest, NextBegin(state, leader, voter));
    }
  }
  return earliest;
}

void OnEndQuorumEpochResponse(RaftState& state, NodeId from) {
  std::get<Resigned>(state.role).unacked.erase(from);
}

void PollResigned(RaftState& state) {
  const auto& role = std::get<Resigned>(state.role);
  // One that is going away waits to be replaced; it does not come back for another election.
  if (role.election_deadline <= state.now.now && !IsShuttingDown(state)) {
    // With the next epoch, so that nobody can still name this node leader of the old one.
    BecomeUnattached(state, state.epoch + 1, std::nullopt);
    return;
  }
  for (const NodeId id : role.unacked) {
    const Voter* voter = Voters(state).Find(id);
    if (voter == nullptr || !IsReady(state, id)) {
      continue;
    }
    Send(state, *voter,
         EndQuorumEpochRequest{.header = MakeHeader(state, voter->key),
                               .leader_epoch = state.epoch,
                               .preferred_candidates = role.preferred,
                               .is_transfer = role.is_transfer},
         state.config.request_timeout);
  }
}

TimePoint ResignedDeadline(const RaftState& state) {
  const auto& role = std::get<Resigned>(state.role);
  TimePoint earliest = IsShuttingDown(state) ? kNever : role.election_deadline;
  for (const NodeId id : role.unacked) {
    if (Voters(state).Find(id) != nullptr) {
      earliest = std::min(earliest, NextReady(state, id));
    }
  }
  return earliest;
}

}  // namespace kvorum::raft
