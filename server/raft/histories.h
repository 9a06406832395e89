#pragma once

#include <optional>

#include "server/raft/raft_state.h"

// Keeps voters apart that have committed different records, because some of them have run from old
// copies of their directories (raft rule D6).
namespace kvorum::raft {

// Returns the newest position that this voter knows to be committed, also from before its start.
// Returns nullopt if there is none, or if this is an observer, which follows any history.
std::optional<OffsetAndEpoch> CommittedPosition(const RaftState& state);

// Adds the committed position to `write` if the stored one is due for an update.
void AttachCommittedPosition(RaftState& state, StorageWrite& write);

// Returns when the committed position needs a write of its own, because no other has carried it.
TimePoint CommittedPositionDeadline(const RaftState& state);

// Returns true if `theirs`, which a peer has committed, cannot be in this voter's history.
bool ContradictsCommitted(const RaftState& state, OffsetAndEpoch theirs);

// These return true if the message must be ignored because its sender has another history.
bool RejectOtherHistory(RaftState& state, const RequestHeader& request);
bool RejectOtherHistory(RaftState& state, NodeId from, const ResponseHeader& response);

// Ignores the sender of `response` from now on, and stops following it.
void RejectResponder(RaftState& state, NodeId from, const ResponseHeader& response);

// Call it for every rejected request. It stops a sole voter if the request shows that another
// quorum of this cluster counts on its node id (raft rule D7).
void MaybeYield(RaftState& state, const RaftRequest& request, RaftError rejection);

}  // namespace kvorum::raft
