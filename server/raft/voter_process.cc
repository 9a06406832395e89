#include "server/raft/voter_process.h"

#include <algorithm>
#include <utility>

#include "server/base/mutants.h"
#include "server/raft/outbox.h"
#include "server/raft/reads.h"

namespace kvorum::raft {
namespace {

// The number of other processes that are remembered for one voter.
constexpr size_t kMaxOtherProcesses = 16;
// A clone is reported for this long, so that an operator who looks later still sees it.
constexpr Duration kCloneShown = std::chrono::minutes(10);

// Returns the process state of `voter`. Recently removed voters are kept too, because a truncation
// can bring them back.
VoterProcess& ProcessOf(RaftState& state, const ReplicaKey& voter) {
  if (state.processes.size() > 2 * kMaxVoters) {
    std::erase_if(state.processes,
                  [&](const auto& entry) { return !Voters(state).Contains(entry.first); });
  }
  return state.processes[voter];
}

const VoterProcess* FindProcess(const RaftState& state, const ReplicaKey& voter) {
  const auto it = state.processes.find(voter);
  return it == state.processes.end() ? nullptr : &it->second;
}

// Returns true if `start` is a different process. Zero is unknown and matches any process.
bool IsOther(const VoterProcess& known, uint64_t start) {
  return start != 0 && known.start != 0 && known.start != start;
}

// Returns the voter that this node sends to under `id`, if any.
std::optional<ReplicaKey> VoterAt(const RaftState& state, NodeId id) {
  const Voter* voter = Voters(state).Find(id);
  const auto* follower = std::get_if<Follower>(&state.role);
  const bool is_another = follower != nullptr && follower->leader_id() == id && voter != nullptr &&
                          follower->leader.key != voter->key;
  return voter == nullptr || is_another ? std::nullopt : std::optional(voter->key);
}

// Returns true if the last request to `id` went to its address in the voter set.
bool IsAskedWhereListed(const RaftState& state, NodeId id) {
  const Voter* voter = Voters(state).Find(id);
  return voter != nullptr && state.peers.at(id).address == voter->address;
}

// Returns the requester's log end, or nullopt if the request does not contain it.
std::optional<Offset> LogEndOf(const RaftRequest& request) {
  if (const auto* fetch = std::get_if<FetchRequest>(&request)) {
    return fetch->fetch_offset;
  }
  const auto* vote = std::get_if<VoteRequest>(&request);
  return vote == nullptr ? std::nullopt : std::optional(vote->log_end.offset);
}

// Returns the log end that this node has counted for `voter`, or nullopt if it is not the leader.
std::optional<Offset> CountedEnd(const RaftState& state, const ReplicaKey& voter) {
  const auto* leader = std::get_if<Leader>(&state.role);
  if (leader == nullptr) {
    return std::nullopt;
  }
  const auto it = leader->progress.find(voter);
  return it == leader->progress.end() ? std::nullopt : it->second.log_end_offset();
}

// Records a second process. From now on, a reply from the first one proves that both are running.
SecondProcess& NoteOther(RaftState& state, VoterProcess& known, const RequestHeader& header) {
  const auto [it, is_new] = known.others.try_emplace(header.start);
  SecondProcess& other = it->second;
  other.heard = state.now.now;
  if (!is_new) {
    return other;
  }
  if (known.others.size() > kMaxOtherProcesses) {
    known.others.erase(known.others.begin() == it ? std::next(it) : known.others.begin());
  }
  other.last_before = state.last_correlation_id;
  if (const auto moved = state.moved_voters.find(header.sender.node_id);
      moved != state.moved_voters.end()) {
    // The first process reported that address and may be the clone.
    moved->second.is_in_doubt = true;
  }
  if (auto* leader = std::get_if<Leader>(&state.role)) {
    leader->next_begin[header.sender.node_id] = state.now.now;
    BeginRound(state);
    other.round = state.round;
  }
  return other;
}

bool IsFormer(const VoterProcess& known, uint64_t start) {
  return std::find(known.former.begin(), known.former.end(), start) != known.former.end();
}

RaftError RefuseClone(RaftState& state, const ReplicaKey& voter, uint64_t start,
                      VoterProcess& known, SecondProcess& other) {
  if (IsFormer(known, start)) {
    return RaftError::kCloned;  // probably a delayed message whose reply is not awaited
  }
  known.clone_refused = state.now.now;
  if (!std::exchange(other.is_told, true)) {
    Trace(state, RaftTraceKind::kCloneRefused,
          {.peer = voter.node_id,
           .detail = "two processes run as this voter; the data directory of the second is a "
                     "clone, so it is rejected"});
  }
  return RaftError::kCloned;
}

// Returns true if the directory was rolled back: the previous process reported a later epoch or
// acknowledged more to this leader, and everything that it reported was durable.
bool IsPutBack(const RaftState& state, const RaftRequest& request, Epoch epoch,
               const VoterProcess& known) {
  KVORUM_MUTANT(PutBackCounts, return false);
  const auto* fetch = std::get_if<FetchRequest>(&request);
  if (fetch != nullptr && fetch->is_quarantined) {
    return false;  // it already knows that it lost data
  }
  if (epoch < known.epoch || !std::holds_alternative<Leader>(state.role) || epoch != state.epoch) {
    return epoch < known.epoch;
  }
  const std::optional<Offset> counted = CountedEnd(state, HeaderOf(request).sender);
  return counted != known.void_end && LogEndOf(request) < counted;
}

// Checks the directory of a new process. If `is_in_its_place`, it must hold everything that the
// previous process reported.
RaftError JudgeDisk(RaftState& state, const RaftRequest& request, Epoch epoch, VoterProcess& known,
                    bool is_in_its_place) {
  const RequestHeader& header = HeaderOf(request);
  const bool leads = std::holds_alternative<Leader>(state.role);
  if (leads && epoch == state.epoch && !LogEndOf(request).has_value()) {
    return RaftError::kOtherProcess;  // its next fetch shows what its disk holds
  }
  if (!IsPutBack(state, request, epoch, known)) {
    return RaftError::kNone;
  }
  if (!is_in_its_place) {
    return leads ? RaftError::kOtherProcess : RaftError::kNone;
  }
  if (!IsFormer(known, header.start)) {
    known.is_put_back = true;
    Trace(state, RaftTraceKind::kPutBackRefused,
          {.peer = header.sender.node_id,
           .detail = "its data directory was rolled back to an earlier state, so it is rejected"});
  }
  return RaftError::kPutBack;
}

// Returns true if this node leads or follows `voter`. Only such a node may declare the second
// process a clone, because any other node may have met the clone first.
bool WorksWith(const RaftState& state, const ReplicaKey& voter) {
  const auto* follower = std::get_if<Follower>(&state.role);
  return std::holds_alternative<Leader>(state.role) ||
         (follower != nullptr && follower->has_fetched && follower->leader.key == voter);
}

RaftError AuthorizeOther(RaftState& state, const RaftRequest& request, Epoch epoch,
                         VoterProcess& known) {
  KVORUM_MUTANT(CloneCounts, return RaftError::kNone);
  const RequestHeader& header = HeaderOf(request);
  SecondProcess& other = NoteOther(state, known, header);
  if (other.is_proven && WorksWith(state, header.sender)) {
    return RefuseClone(state, header.sender, header.start, known, other);
  }
  if (!known.is_gone && state.now.now - known.heard < state.config.fetch_timeout) {
    return RaftError::kOtherProcess;
  }
  const bool is_in_its_place = known.is_listed || (known.answered_at.has_value() &&
                                                   known.answered_at == header.sender_address);
  return JudgeDisk(state, request, epoch, known, is_in_its_place);
}

// Accepts the process `start` as the voter from now on.
void TakeOver(const RaftState& state, VoterProcess& known, uint64_t start) {
  known.others.clear();
  if (known.is_listed) {
    known.former.push_front(known.start);
    known.former.resize(std::min(known.former.size(), kMaxOtherProcesses));
  }
  known.start = start;
  known.last_before = state.last_correlation_id;
  known.answered_at.reset();
  known.is_listed = false;
}

void NoteAlive(const RaftState& state, VoterProcess& known, Epoch epoch) {
  known.heard = state.now.now;
  known.is_gone = false;
  known.epoch = std::max(known.epoch, epoch);
}

void Retire(RaftState& state, Retirement why) {
  if (state.retirement.has_value()) {
    return;
  }
  state.retirement = why;
  state.pending_writes.DropHeldRequests();
  WriteRetirement(state);
  Trace(state, RaftTraceKind::kRetired,
        {.detail = why == Retirement::kCloned ? "a clone" : "rolled back to an earlier state"});
}

}  // namespace

RaftError CheckProcess(RaftState& state, const RaftRequest& request, Epoch epoch) {
  const RequestHeader& header = HeaderOf(request);
  if (!Voters(state).Contains(header.sender)) {
    return RaftError::kNone;
  }
  VoterProcess& known = ProcessOf(state, header.sender);
  const bool is_other = IsOther(known, header.start);
  RaftError error = RaftError::kNone;
  if (is_other) {
    error = AuthorizeOther(state, request, epoch, known);
  } else if (known.is_unjudged) {
    error = JudgeDisk(state, request, epoch, known, /*is_in_its_place=*/true);
  }
  if (error != RaftError::kNone) {
    return error;
  }
  if (is_other || (known.start == 0 && header.start != 0)) {
    TakeOver(state, known, header.start);
    known.epoch = epoch;
  }
  known.is_unjudged = false;
  known.is_put_back = false;
  NoteAlive(state, known, epoch);
  if (const auto* fetch = std::get_if<FetchRequest>(&request)) {
    for (auto& [start, other] : known.others) {
      const bool is_echo = fetch->round >= other.round && fetch->round <= state.round;
      other.is_proven = other.is_proven || (known.is_listed && other.round > 0 && is_echo);
    }
  }
  NoteCloneOfSelf(state, header.sender.node_id, header.is_cloned);
  return RaftError::kNone;
}

bool IsOfKnownProcess(const RaftState& state, const RequestHeader& header) {
  const VoterProcess* known = FindProcess(state, header.sender);
  // The restarts of a removed voter are not tracked.
  return known == nullptr || (!known->is_put_back && (!IsOther(*known, header.start) ||
                                                      !Voters(state).Contains(header.sender)));
}

bool IsAcceptedProcess(const RaftState& state, const ReplicaKey& voter, uint64_t start) {
  const VoterProcess* known = FindProcess(state, voter);
  return known != nullptr && start != 0 && known->start == start && !known->is_unjudged &&
         !known->is_put_back;
}

void NoteAnswer(RaftState& state, NodeId from, CorrelationId id, const ResponseHeader& header) {
  const std::optional<ReplicaKey> voter = VoterAt(state, from);
  const bool is_another_replica = header.error == RaftError::kInvalidVoterKey ||
                                  header.error == RaftError::kInconsistentClusterId;
  if (!voter.has_value() || is_another_replica || header.start == 0) {
    return;
  }
  VoterProcess& known = ProcessOf(state, *voter);
  const bool is_listed = IsAskedWhereListed(state, from);
  if (IsOther(known, header.start)) {
    if (!is_listed || id <= known.last_before) {
      // Otherwise it may be a late reply of the previous process.
      known.is_gone = known.is_gone || !is_listed;
      return;
    }
    known.is_unjudged = known.is_listed;
    if (!known.is_listed) {
      known.epoch = Epoch();
      known.void_end = CountedEnd(state, *voter);
    }
    TakeOver(state, known, header.start);
  }
  known.start = header.start;
  known.answered_at = state.peers.at(from).address;
  known.is_listed = known.is_listed || is_listed;
  // An earlier request of the same process can arrive after this reply, and must still be checked
  // against the reports of the previous process.
  NoteAlive(state, known, known.is_unjudged ? known.epoch : header.leader_epoch);
  for (auto& [start, other] : known.others) {
    other.is_proven = other.is_proven || (is_listed && id > other.last_before);
  }
  NoteCloneOfSelf(state, from, header.is_cloned);
}

void NoteGone(RaftState& state, NodeId from) {
  // The voter has reported an address other than the listed one.
  const bool is_elsewhere = state.moved_voters.contains(from) && IsAskedWhereListed(state, from);
  const std::optional<ReplicaKey> voter = VoterAt(state, from);
  if (voter.has_value() && !is_elsewhere) {
    ProcessOf(state, *voter).is_gone = true;
  }
}

bool IsInDoubt(const RaftState& state, const ReplicaKey& voter) {
  const VoterProcess* known = FindProcess(state, voter);
  const bool is_sure = known == nullptr || known->start == 0 || known->is_listed;
  return !is_sure || (known != nullptr && !known->is_gone &&
                      std::any_of(known->others.begin(), known->others.end(),
                                  [](const auto& entry) { return !entry.second.is_proven; }));
}

bool IsContested(const RaftState& state, const ReplicaKey& voter) {
  const VoterProcess* known = FindProcess(state, voter);
  return known != nullptr &&
         std::any_of(known->others.begin(), known->others.end(), [&](const auto& entry) {
           return state.now.now - entry.second.heard < state.config.fetch_timeout;
         });
}

bool HasRefusedClone(const RaftState& state, const ReplicaKey& voter) {
  const VoterProcess* known = FindProcess(state, voter);
  return known != nullptr && known->clone_refused.has_value() &&
         state.now.now - *known->clone_refused < kCloneShown;
}

std::optional<DiskState> RefusedDiskOf(const RaftState& state, const ReplicaKey& voter) {
  const VoterProcess* known = FindProcess(state, voter);
  if (known != nullptr && known->is_put_back) {
    return DiskState::kSuperseded;
  }
  return HasRefusedClone(state, voter) ? std::optional(DiskState::kCloned) : std::nullopt;
}

bool IsAboutProcess(RaftError error) {
  return error == RaftError::kOtherProcess || error == RaftError::kCloned ||
         error == RaftError::kPutBack;
}

void OnRefusedAsOther(RaftState& state, NodeId from, const ResponseHeader& header) {
  Trace(state, RaftTraceKind::kRequestRejected,
        {.peer = from, .detail = "another process counts as this replica"});
  // A majority has already accepted the process of a leader.
  if (std::holds_alternative<Leader>(state.role)) {
    return;
  }
  state.barred_until = state.now.now + state.config.fetch_timeout;
  // Without another leader its vote may be needed, and it has probably just been restarted.
  if (header.leader_id.has_value() && *header.leader_id != state.config.self.node_id) {
    state.mute_until = state.now.now + state.config.fetch_timeout;
  }
  bool is_for_ever = header.error != RaftError::kOtherProcess;
  KVORUM_MUTANT(CloneStays, is_for_ever = false);
  if (is_for_ever) {
    Retire(state, header.error == RaftError::kCloned ? Retirement::kCloned : Retirement::kPutBack);
  }
}

void NoteCloneOfSelf(RaftState& state, NodeId from, bool is_cloned) {
  if (is_cloned && !state.is_cloned) {
    Trace(state, RaftTraceKind::kCloneOfSelf,
          {.peer = from,
           .detail = "another process ran on a clone of this data directory and was rejected; this "
                     "process remains the voter"});
  }
  state.is_cloned = state.is_cloned || is_cloned;
}

void MaybeFinishRetirement(RaftState& state) {
  if (state.retirement.has_value() && state.pending_writes.empty()) {
    Emit(state).retired = state.retirement;
  }
}

}  // namespace kvorum::raft
