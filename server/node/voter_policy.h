#pragma once

#include <optional>
#include <set>

#include "server/base/ids.h"

// Decides which voter changes the leader makes automatically (raft rules M8 and M9). Pure.
namespace kvorum {

// The leader's view of the quorum.
struct VoterSituation {
  NodeId leader;
  std::set<NodeId> voters;
  std::set<NodeId> reachable;            // voters that are in contact
  std::set<NodeId> lost;                 // voters that have been out of contact for a while
  std::optional<std::set<NodeId>> list;  // see FindAgreedList
};

// Returns the next voter that must leave for the quorum to follow the list.
std::optional<NodeId> VoterToRemove(const VoterSituation& situation);

// Returns true if the list would make the leader remove `node` again while it runs.
bool WouldRemoveNewVoter(const VoterSituation& situation, NodeId node);

// Returns true if the leader may now add `observer`, which is caught up and entitled to a vote.
// `needs_no_list` is true for auto-join and for an inherited vote.
bool MayPromote(const VoterSituation& situation, NodeId observer, bool needs_no_list);

}  // namespace kvorum
