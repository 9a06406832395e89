#include "server/raft/reads.h"

#include <limits>

#include "server/base/mutants.h"
#include "server/raft/fetch_answer.h"
#include "server/raft/voter_process.h"

namespace kvorum::raft {
namespace {

void Answer(RaftState& state, ReadToken token, std::optional<Offset> read_offset) {
  Emit(state).reads.push_back(ReadConfirmed{.token = token,
                                            .confirmed = read_offset.has_value(),
                                            .read_offset = read_offset.value_or(Offset(0))});
}

uint64_t MajorityRound(const RaftState& state, const Leader& leader) {
  return MajorityValue<uint64_t>(Voters(state), [&](const Voter& voter) -> uint64_t {
    if (voter.key == state.config.self) {
      return state.round;
    }
    const auto it = leader.progress.find(voter.key);
    return it == leader.progress.end() ? 0 : it->second.round();
  });
}

// Returns true if `follower` and this leader are a majority in this epoch (raft rule C7).
bool IsMajorityWith(const RaftState& state, const AskingFollower& follower) {
  const VoterSet& voters = Voters(state);
  bool is_few = voters.majority() <= 2;
  KVORUM_MUTANT(TwoConfirmAnyQuorum, is_few = true);
  bool is_in_epoch = follower.epoch == state.epoch;
  KVORUM_MUTANT(FollowerOfAnyEpochConfirms, is_in_epoch = true);
  return is_few && is_in_epoch && follower.key != state.config.self &&
         voters.Contains(state.config.self) && voters.Contains(follower.key) &&
         IsAcceptedProcess(state, follower.key, follower.start);
}

void SendRound(RaftState& state) {
  WakeFetches(state, [&](const WaitingFetch& fetch) { return NeedsRound(state, fetch); });
}

void StartRound(RaftState& state, Leader& leader, bool asks_all) {
  ++state.round;
  leader.round_started_at = state.now.now;
  if (asks_all) {
    leader.spare_voters.clear();
  }
  SendRound(state);
}

void CountEchoes(const RaftState& state, Leader& leader) {
  const uint64_t echoed = MajorityRound(state, leader);
  if (echoed <= leader.confirmed_round) {
    return;
  }
  leader.confirmed_round = echoed;
  leader.spare_voters.clear();
  for (const auto& [id, voter] : Voters(state).voters()) {
    const auto it = leader.progress.find(voter.key);
    if (it != leader.progress.end() && it->second.round() < echoed) {
      leader.spare_voters.insert(id);
    }
  }
}

// Reads that come while a round is under way share the next one, so rounds batch by themselves.
void MaybeBeginRound(RaftState& state, Leader& leader) {
  const bool is_wanted = !leader.reads.empty() && leader.reads.back().round > state.round;
  if (!is_wanted || leader.confirmed_round < state.round) {
    return;
  }
  // A voter that syncs does not fetch, so any of them can be the first while records are in flight.
  StartRound(state, leader, /*asks_all=*/leader.high_watermark != state.log.end());
}

}  // namespace

void BeginRound(RaftState& state) {
  StartRound(state, std::get<Leader>(state.role), /*asks_all=*/true);
}

TimePoint SpareRoundDeadline(const RaftState& state) {
  const auto& leader = std::get<Leader>(state.role);
  const bool is_pending = !leader.reads.empty() && leader.confirmed_round < state.round &&
                          !leader.spare_voters.empty();
  return is_pending ? leader.round_started_at + kSpareRoundDelay : kNever;
}

void PollRound(RaftState& state) {
  if (SpareRoundDeadline(state) <= state.now.now) {
    std::get<Leader>(state.role).spare_voters.clear();
    SendRound(state);
  }
}

void OnConfirmLeadership(RaftState& state, const ConfirmLeadership& event) {
  const ReadToken token = event.token;
  auto* leader = std::get_if<Leader>(&state.role);
  if (leader == nullptr || leader->reads.size() >= state.config.max_waiting_reads) {
    Answer(state, token, std::nullopt);
    return;
  }
  if (leader->high_watermark.has_value() && event.follower.has_value() &&
      IsMajorityWith(state, *event.follower)) {
    Answer(state, token, leader->high_watermark);
    return;
  }
  WaitingRead read{.token = token, .round = state.round + 1};
  KVORUM_MUTANT(R06, read.round = state.round);
  leader->reads.push_back(read);
  MaybeConfirmReads(state);
}

void MaybeConfirmReads(RaftState& state) {
  auto& leader = std::get<Leader>(state.role);
  if (leader.reads.empty()) {
    return;
  }
  MaybeBeginRound(state, leader);
  CountEchoes(state, leader);
  // Until a record of this epoch is committed, older committed ones may be unknown (Raft §8).
  std::optional<Offset> committed = leader.high_watermark;
  KVORUM_MUTANT(R05, committed = state.high_watermark);
  while (committed.has_value() && !leader.reads.empty() &&
         leader.reads.front().round <= leader.confirmed_round) {
    Answer(state, leader.reads.front().token, committed);
    leader.reads.pop_front();
  }
  MaybeBeginRound(state, leader);
}

bool NeedsRound(const RaftState& state, const WaitingFetch& fetch) {
  const auto& leader = std::get<Leader>(state.role);
  return fetch.round < state.round && leader.confirmed_round < state.round &&
         !leader.spare_voters.contains(fetch.replica.node_id) &&
         Voters(state).Contains(fetch.replica);
}

}  // namespace kvorum::raft
