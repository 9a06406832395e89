#pragma once

#include "server/raft/raft_state.h"

namespace kvorum::raft {

// Enforces one process per voter. A copy of a voter's data directory has the same key, log and
// votes, so two processes could vote twice and each acknowledge records that the other lacks.
//
// Each process generates a random start number, which all its messages carry. A node keeps the
// process that it knows for a voter. It refuses another one until the first is gone or has been
// unreachable for a fetch timeout, which indicates a restart. The process that answers at the
// voter's listed address is accepted even if it came second. If the accepted process proves to be
// alive after the other appeared, the other is a clone and is rejected permanently.

// Checks and records the process that sent `request` in `epoch`. After an error, the request must
// have no other effect.
RaftError CheckProcess(RaftState& state, const RaftRequest& request, Epoch epoch);
// Returns false if a different process is accepted as the sender.
bool IsOfKnownProcess(const RaftState& state, const RequestHeader& header);
// Returns true only if the process `start` has been checked and counts as `voter`.
bool IsAcceptedProcess(const RaftState& state, const ReplicaKey& voter, uint64_t start);

// Records that `from` answered request `id`, from either the accepted process or another one at its
// address.
void NoteAnswer(RaftState& state, NodeId from, CorrelationId id, const ResponseHeader& header);
// Records that no process listens at the address of `from`.
void NoteGone(RaftState& state, NodeId from);

// Returns true if the listed address of `voter` must be probed immediately: either the accepted
// process has not answered there yet, or another process claims to be the voter and the first may
// still be alive. Without the probe, a rolled-back directory would be accepted, because the reports
// of a process bind its successor only if it answered at the listed address.
bool IsInDoubt(const RaftState& state, const ReplicaKey& voter);
// Returns true if two processes have recently claimed to be `voter`. Neither gets a vote, because a
// node that has just started may have met the clone first.
bool IsContested(const RaftState& state, const ReplicaKey& voter);
// Returns true if this node has recently refused a clone of `voter`.
bool HasRefusedClone(const RaftState& state, const ReplicaKey& voter);
// Returns the state (cloned or forgotten) of a directory of `voter` that this node refused, if any.
std::optional<DiskState> RefusedDiskOf(const RaftState& state, const ReplicaKey& voter);

// --- handling a refusal of this process ---

// Returns true if `error` means that this process is not accepted as its replica.
bool IsAboutProcess(RaftError error);
// Handles such a refusal. REQUIRES: IsAboutProcess(header.error).
void OnRefusedAsOther(RaftState& state, NodeId from, const ResponseHeader& header);
// Records whether `from` has refused a clone of this replica.
void NoteCloneOfSelf(RaftState& state, NodeId from, bool is_cloned);
// Called after each write. Finishes retiring this replica once its retirement is durable.
void MaybeFinishRetirement(RaftState& state);

}  // namespace kvorum::raft
