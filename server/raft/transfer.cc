#include "server/raft/transfer.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "server/base/mutants.h"
#include "server/raft/membership.h"
#include "server/raft/outbox.h"
#include "server/raft/transitions.h"

namespace kvorum::raft {
namespace {

void Answer(RaftState& state, ChangeToken token, ChangeError error, std::string detail) {
  Emit(state).changes.push_back(QuorumChangeDone{
      .token = token, .error = error, .detail = std::move(detail), .voters = Voters(state)});
}

void Finish(RaftState& state, ChangeError error, std::string detail) {
  const PendingTransfer transfer = *std::exchange(state.transfer, std::nullopt);
  Answer(state, transfer.token, error, std::move(detail));
}

void GiveUp(RaftState& state, const std::optional<ReplicaKey>& first, std::string why) {
  const std::vector<ReplicaKey> successors = SuccessorsOf(state);
  const ReplicaKey& successor = first.has_value()     ? *first
                                : !successors.empty() ? successors.front()
                                                      : state.config.self;
  Trace(state, RaftTraceKind::kLeadershipGivenUp,
        {.peer = successor.node_id, .detail = std::move(why)});
  BecomeResigned(state, HandOver::kTransfer, first);
}

void PollTarget(RaftState& state) {
  const auto& leader = std::get<Leader>(state.role);
  const PendingTransfer& transfer = *state.transfer;
  if (!Voters(state).Contains(transfer.target)) {
    Finish(state, ChangeError::kVoterNotFound, fmt::format("{} is not a voter", transfer.target));
    return;
  }
  const auto it = leader.progress.find(transfer.target);
  if (it != leader.progress.end() && it->second.log_end_offset() == state.log.end()) {
    GiveUp(state, transfer.target, "asked to");
  } else if (transfer.catch_up_deadline <= state.now.now) {
    Finish(
        state, ChangeError::kNotCaughtUp,
        fmt::format("{} did not reach the log's end {} in time", transfer.target, state.log.end()));
  }
}

// Voters whose loop and disk work: a follower fetches only when all its writes are done. If
// `caught_up_at` is set, they must also have synced the whole log that the leader had at that time.
size_t CountFit(const RaftState& state, const Leader& leader,
                std::optional<TimePoint> caught_up_at = std::nullopt) {
  KVORUM_MUTANT(HandOverToSlower, caught_up_at.reset());
  size_t count = 0;
  const TimePoint since = state.now.now - state.config.fetch_timeout * 2 / 3;
  for (const auto& [id, voter] : Voters(state).voters()) {
    const auto it = leader.progress.find(voter.key);
    count += it != leader.progress.end() && it->second.WasHeardSince(since) &&
                     it->second.log_end_offset() >= leader.high_watermark &&
                     it->second.last_caught_up() >= caught_up_at
                 ? 1
                 : 0;
  }
  return count;
}

// Returns true if the other voters have synced everything that this leader's disk can be writing.
// They must be a majority alone, because a stalled disk cannot record a vote for the successor.
bool IsDiskOutrun(const RaftState& state, const Leader& leader) {
  if (state.pending_writes.empty()) {
    return false;
  }
  const TimePoint write_start = std::max(state.pending_writes.oldest(), leader.write_done_at);
  // All events of a turn have the same time, so only a later fetch is known to cover the write.
  return CountFit(state, leader, write_start + Duration(1)) >= Voters(state).majority();
}

TimePoint DiskStallDeadline(const RaftState& state, const Leader& leader) {
  return leader.outrun_at.has_value() ? *leader.outrun_at + state.config.disk_stall_timeout
                                      : kNever;
}

// Raft rule E10.
void PollHealth(RaftState& state) {
  auto& leader = std::get<Leader>(state.role);
  if (!leader.high_watermark.has_value()) {
    return;
  }
  const TimePoint now = state.now.now;
  if (state.config.disk_stall_timeout > Duration::zero() && !leader.outrun_at.has_value() &&
      IsDiskOutrun(state, leader)) {
    leader.outrun_at = now;
  }
  if (DiskStallDeadline(state, leader) <= now) {
    if (IsDiskOutrun(state, leader)) {
      GiveUp(state, std::nullopt, "its disk has stalled");
    }
  } else if (leader.stalled_at.has_value() &&
             now - *leader.stalled_at < state.config.fetch_timeout &&
             CountFit(state, leader, leader.stalled_at) >=
                 std::max<size_t>(1, Voters(state).majority() - 1)) {
    GiveUp(state, std::nullopt, "its loop has stalled");
  }
}

}  // namespace

void OnTransferLeadership(RaftState& state, const TransferLeadership& event) {
  const auto* leader = std::get_if<Leader>(&state.role);
  if (leader == nullptr || IsShuttingDown(state)) {
    Answer(state, event.token, ChangeError::kNotLeader, "");
    return;
  }
  const Voter* target = Voters(state).Find(event.target);
  if (target == nullptr) {
    Answer(state, event.token, ChangeError::kVoterNotFound,
           fmt::format("node {} is not a voter", event.target));
  } else if (target->key == state.config.self) {
    Answer(state, event.token, ChangeError::kNone, "");
  } else if (state.transfer.has_value() || leader->change.has_value()) {
    Answer(state, event.token, ChangeError::kChangePending,
           "another transfer or change of the voters is under way");
  } else if (!leader->high_watermark.has_value()) {
    Answer(state, event.token, ChangeError::kNothingCommitted,
           fmt::format("epoch {} has committed nothing yet", state.epoch));
  } else if (!IsCaughtUpLately(state, target->key)) {
    Answer(
        state, event.token, ChangeError::kNotCaughtUp,
        fmt::format("{} is unreachable or behind the log's end {}", target->key, state.log.end()));
  } else if (event.is_dry_run) {
    Answer(state, event.token, ChangeError::kNone, "");
  } else {
    state.transfer =
        PendingTransfer{.token = event.token,
                        .target = target->key,
                        .epoch = state.epoch,
                        .catch_up_deadline =
                            std::min(event.deadline, state.now.now + state.config.election_timeout),
                        .deadline = event.deadline};
  }
}

void PollHandOver(RaftState& state) {
  if (state.transfer.has_value()) {
    PollTarget(state);
  } else {
    PollHealth(state);
  }
}

TimePoint HandOverDeadline(const RaftState& state) {
  if (state.transfer.has_value()) {
    return state.transfer->catch_up_deadline;
  }
  const TimePoint disk = DiskStallDeadline(state, std::get<Leader>(state.role));
  return disk > state.now.now ? disk : kNever;
}

void OnFetchOfLaterEpoch(RaftState& state) {
  const auto* leader = std::get_if<Leader>(&state.role);
  // Not more often than elections come anyway, whatever is sent here.
  if (leader == nullptr || !leader->high_watermark.has_value() || state.transfer.has_value() ||
      state.now.now - leader->since < state.config.fetch_timeout) {
    return;
  }
  const size_t fit = CountFit(state, *leader) + (IsVoter(state) ? 1 : 0);
  if (fit >= Voters(state).majority()) {
    GiveUp(state, std::nullopt, "a replica is in a later epoch");
  }
}

void NoteDiskProgress(RaftState& state) {
  auto& leader = std::get<Leader>(state.role);
  leader.write_done_at = state.now.now;
  leader.outrun_at.reset();
}

void NoteLoopGap(RaftState& state) {
  auto* leader = std::get_if<Leader>(&state.role);
  if (leader != nullptr && state.config.loop_stall_timeout > Duration::zero() &&
      state.due != kNever && state.now.now - state.due >= state.config.loop_stall_timeout) {
    leader->stalled_at = state.now.now;
  }
}

void PollTransfer(RaftState& state) {
  if (!state.transfer.has_value() ||
      (std::holds_alternative<Leader>(state.role) && state.epoch == state.transfer->epoch)) {
    return;
  }
  const std::optional<NodeId> leader = KnownLeader(state);
  if (state.epoch > state.transfer->epoch && leader.has_value()) {
    if (leader == state.transfer->target.node_id) {
      Finish(state, ChangeError::kNone, "");
    } else {
      Finish(state, ChangeError::kOtherLeader,
             fmt::format("node {} leads epoch {}", *leader, state.epoch));
    }
  } else if (state.transfer->deadline <= state.now.now) {
    FailTransfer(state, "no leader was known in time");
  }
}

void FailTransfer(RaftState& state, std::string why) {
  if (state.transfer.has_value()) {
    Finish(state, ChangeError::kUnknown, std::move(why));
  }
}

}  // namespace kvorum::raft
