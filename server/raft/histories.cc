#include "server/raft/histories.h"

#include <algorithm>

#include "server/raft/outbox.h"
#include "server/raft/transitions.h"

namespace kvorum::raft {
namespace {

// Shorter than the interval of idle records, so that each of them stores the position.
constexpr Duration kCommittedWriteInterval = std::chrono::milliseconds(250);
// Longer than that interval, so that only a cluster without idle records has further writes.
constexpr Duration kIdleWriteDelay = std::chrono::milliseconds(750);

// The first release sends no `start`, so its processes cannot be told apart.
bool IsRival(const RaftState& state, uint64_t start) {
  return start != 0 && std::ranges::count(state.rivals, start, &Rival::start) > 0;
}

void NoteRival(RaftState& state, NodeId peer, uint64_t start) {
  if (const auto known = std::ranges::find(state.rivals, start, &Rival::start);
      known != state.rivals.end()) {
    known->node_id = std::max(known->node_id, peer);  // a bootstrap server has a negative id
    known->last_heard = state.now.now;
  } else {
    if (state.rivals.size() == kMaxVoters) {
      state.rivals.erase(std::ranges::min_element(state.rivals, {}, &Rival::last_heard));
    }
    state.rivals.push_back({peer, start, state.now.now});
    // Its epochs must not make the right directory look rolled back when that returns.
    std::erase_if(state.processes,
                  [start](const auto& process) { return process.second.start == start; });
    Trace(state, RaftTraceKind::kOtherHistory,
          {.peer = peer,
           .detail = "it has committed other records than this controller, so it is ignored. One "
                     "of the two runs on an old copy. Run `kvorumctl status` on all controllers"});
  }
}

void Yield(RaftState& state, NodeId leader) {
  if (!IsVoter(state) || Voters(state).size() != 1 || state.yielded_to.has_value()) {
    return;
  }
  state.yielded_to = leader;
  Trace(state, RaftTraceKind::kOtherHistory,
        {.peer = leader,
         .detail = "it leads another history of this cluster, so this sole voter stops leading "
                   "until it is restarted. Run `kvorumctl status` on all controllers"});
  if (RoleOf(state) == Role::kLeader) {
    BecomeResigned(state);
  }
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

TimePoint CommittedPositionDeadline(const RaftState& state) {
  if (!state.pending_writes.empty()) {
    return kNever;
  }
  const std::optional<OffsetAndEpoch> position = CommittedPosition(state);
  return position.has_value() && position != state.stored_committed
             ? state.last_write + kIdleWriteDelay
             : kNever;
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
  // Often only one of the two can see the contradiction, so both remember it.
  const bool is_rival =
      IsRival(state, request.start) ||
      (request.committed.has_value() && ContradictsCommitted(state, *request.committed));
  if (is_rival) {
    NoteRival(state, request.sender.node_id, request.start);
  }
  return is_rival;
}

bool RejectOtherHistory(RaftState& state, NodeId from, const ResponseHeader& response) {
  const bool is_rival =
      response.error == RaftError::kOtherHistory || IsRival(state, response.start);
  if (is_rival) {
    RejectResponder(state, from, response);
  }
  return is_rival;
}

void RejectResponder(RaftState& state, NodeId from, const ResponseHeader& response) {
  NoteRival(state, from, response.start);
  if (const auto* follower = std::get_if<Follower>(&state.role);
      follower != nullptr && follower->leader_id() == from) {
    Yield(state, from);
    // The leader of an epoch never changes, and clients and peers must not be sent to this one.
    BecomeUnattached(state, state.epoch + 1, std::nullopt);
  }
}

void MaybeYield(RaftState& state, const RaftRequest& request, RaftError rejection) {
  const RequestHeader& header = HeaderOf(request);
  if (!std::holds_alternative<BeginQuorumEpochRequest>(request) ||
      header.cluster_id != state.config.cluster_id ||
      header.receiver.node_id != state.config.self.node_id) {
    return;
  }
  // Only the survivor of a recovery keeps its directory id in a new generation, and this node can
  // give way only after it has applied its log.
  const auto* leader = std::get_if<Leader>(&state.role);
  const bool is_replaced = header.receiver != state.config.self && leader != nullptr &&
                           leader->high_watermark.has_value();
  // An unused cluster gives way to this node. A late call from this node's own past proves nothing.
  const bool is_rival =
      header.generation != state.config.generation
          ? !header.may_be_unused
          : header.committed.has_value() && (header.committed->offset > state.log.end() ||
                                             ContradictsCommitted(state, *header.committed));
  if (rejection == RaftError::kOtherHistory || (is_replaced && is_rival)) {
    Yield(state, header.sender.node_id);
  }
}

}  // namespace kvorum::raft
