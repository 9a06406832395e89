#pragma once

#include "server/raft/raft_state.h"

namespace kvorum::raft {

// What a leader does: appends, commits, tells voters of itself, gives up without a majority; and
// what it does after, as Resigned.

// REQUIRES: Leader of the event's epoch, not shutting down.
void OnAppendRecords(RaftState& state, const AppendRecords& event);

// Takes the majority's durable end as high watermark if it is past the epoch's first record (Raft
// §5.4.2) and wakes the fetches that want to know. REQUIRES: Leader.
void MaybeAdvanceHighWatermark(RaftState& state);

// When a fetch is answered whose only news is the high watermark (raft rule F10).
TimePoint CommitNewsDue(const Leader& leader, const ReplicaKey& replica,
                        std::optional<Offset> its_high_watermark);

void OnFollowerWaits(RaftState& state, const ReplicaKey& follower);

// Returns the latest time since which a majority of the voters has contacted `leader`, or kNever if
// the leader is a majority by itself.
TimePoint LastMajorityContact(const RaftState& state, const Leader& leader);

// Voters of `voters` that were heard lately, as check-quorum counts them; this replica is one of
// them if it is in the set. REQUIRES: Leader.
size_t CountHeard(const RaftState& state, const VoterSet& voters);

// REQUIRES: Leader.
void PollLeader(RaftState& state);
TimePoint LeaderDeadline(const RaftState& state);

// `from` has seen that this leadership ends. REQUIRES: Resigned.
void OnEndQuorumEpochResponse(RaftState& state, NodeId from);
// REQUIRES: Resigned.
void PollResigned(RaftState& state);
TimePoint ResignedDeadline(const RaftState& state);

}  // namespace kvorum::raft
