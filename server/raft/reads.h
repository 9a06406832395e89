#pragma once

#include "server/raft/events.h"
#include "server/raft/raft_state.h"

namespace kvorum::raft {

// Linearizable reads without log records (Raft §8; thesis §6.4): a majority echoes a round number
// that was given out after the read arrived, so no other leader had been elected by then.

void OnConfirmLeadership(RaftState& state, const ConfirmLeadership& event);

// Gives out the next round: who echoes it was alive after this moment. REQUIRES: Leader.
void BeginRound(RaftState& state);

// Counts the echoes; answers the reads whose round a majority has seen; begins the next round if
// some wait for it. REQUIRES: Leader.
void MaybeConfirmReads(RaftState& state);

// A round is under way that this fetch's voter has not seen: answer it rather than park it.
// REQUIRES: Leader.
bool NeedsRound(const RaftState& state, const WaitingFetch& fetch);

// Returns when the spare voters are due to get the round under way, or kNever (raft rule C8).
TimePoint SpareRoundDeadline(const RaftState& state);
// Sends them that round if it is due. REQUIRES: Leader, for both.
void PollRound(RaftState& state);

}  // namespace kvorum::raft
