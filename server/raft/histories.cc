#include "server/raft/histories.h"

#include <fmt/format.h>

#include <algorithm>

#include "server/raft/outbox.h"
#include "server/raft/voter_process.h"

namespace kvorum::raft {
namespace {

// Shorter than the interval of idle records, so that each of them stores the position.
constexpr Duration kCommittedWriteInterval = std::chrono::milliseconds(250);

bool IsOfOtherHistory(const RaftState& state, uint64_t start) {
  return std::ranges::count(state.starts_of_other_history, start) > 0;
}

// Often only one of the two can see the contradiction, so both remember it.
void NoteOtherHistory(RaftState& state, NodeId peer, uint64_t start) {
  Trace(state, RaftTraceKind::kRequestRejected,
        {.peer = peer, .detail = "it has committed other records than this controller"});
  if (start == 0 || IsOfOtherHistory(state, start)) {
    return;
  }
  state.starts_of_other_history.push_back(start);
  if (state.starts_of_other_history.size() > kMaxVoters) {
    state.starts_of_other_history.pop_front();
  }
  // Its epochs must not make the right directory look rolled back when that returns.
  std::erase_if(state.processes,
                [start](const auto& known) { return known.second.start == start; });
}

}  // namespace

std::optional<OffsetAndEpoch> CommittedPosition(const RaftState& state) {
  const Offset offset = std::max(state.high_watermark.value_or(Offset(0)),
                                 state.stored_committed.value_or(OffsetAndEpoch()).offset);
  const std::optional<Epoch> epoch = state.log.EpochBelow(offset);
  if (offset == Offset(0) || !epoch.has_value() || !IsVoter(state)) {
    return std::nullopt;
  }
  return OffsetAndEpoch{offset, *epoch};
}

void AttachCommittedPosition(RaftState& state, StorageWrite& write) {
  // A snapshot supersedes the position, and an observer may truncate it.
  if (state.stored_committed.has_value() &&
      (write.install.has_value() || state.stored_committed->offset > state.log.end())) {
    state.stored_committed.reset();
  }
  if (state.now.now < state.next_committed_write) {
    return;
  }
  if (const auto position = CommittedPosition(state);
      position.has_value() && position != state.stored_committed) {
    write.committed = state.stored_committed = position;
    state.next_committed_write = state.now.now + kCommittedWriteInterval;
  }
}

bool ContradictsCommitted(const RaftState& state, OffsetAndEpoch theirs) {
  const std::optional<OffsetAndEpoch> ours = CommittedPosition(state);
  if (!ours.has_value()) {
    return false;
  }
  // One committed log is a prefix of the other, and epochs never decrease along it.
  if (theirs.offset > ours->offset) {
    return theirs.epoch < ours->epoch;
  }
  if (theirs.offset >= state.log.start()) {
    return theirs.epoch != state.log.EpochBelow(theirs.offset);
  }
  return theirs.epoch > state.log.EpochBelow(state.log.start()) ||
         (state.config.was_never_in_log != nullptr && state.config.was_never_in_log(theirs));
}

bool RejectOtherHistory(RaftState& state, const RequestHeader& request) {
  if (!request.committed.has_value() || (!IsOfOtherHistory(state, request.start) &&
                                         !ContradictsCommitted(state, *request.committed))) {
    return false;
  }
  NoteOtherHistory(state, request.sender.node_id, request.start);
  return true;
}

bool RejectOtherHistory(RaftState& state, NodeId from, const ResponseHeader& response) {
  if (response.error != RaftError::kOtherHistory && !IsOfOtherHistory(state, response.start)) {
    return false;
  }
  NoteOtherHistory(state, from, response.start);
  // Without a leader, the other history may be that of a minority.
  if (response.leader_id == from && RoleOf(state) != Role::kLeader) {
    StopForOtherHistory(state, from);
  }
  return true;
}

void StopForOtherHistory(RaftState& state, NodeId leader) {
  state.retirement = Retirement::kOtherHistory;
  state.pending_writes.DropHeldRequests();
  Trace(state, RaftTraceKind::kRetired,
        {.peer = leader,
         .detail = fmt::format("the leader lacks the committed position {}",
                               CommittedPosition(state).value_or(OffsetAndEpoch()))});
  MaybeFinishRetirement(state);
}

}  // namespace kvorum::raft
