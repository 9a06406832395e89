#include "server/node/voter_policy.h"

#include <algorithm>

namespace kvorum {

std::optional<NodeId> VoterToRemove(const VoterSituation& situation) {
  if (!situation.list.has_value()) {
    return std::nullopt;
  }
  const std::set<NodeId>& list = *situation.list;
  std::optional<NodeId> running;
  for (const NodeId id : situation.voters) {
    if (list.contains(id)) {
      continue;
    }
    if (situation.lost.contains(id)) {
      return id;
    }
    // The leader leaves last, because that costs an election.
    if (!running.has_value() || running == situation.leader) {
      running = id;
    }
  }
  // Once the list is a majority, the others can be switched off. They stay for a rollback.
  const bool is_majority = 2 * list.size() > situation.voters.size();
  return !is_majority && situation.reachable == situation.voters &&
                 std::ranges::includes(situation.voters, list)
             ? running
             : std::nullopt;
}

bool WouldRemoveNewVoter(const VoterSituation& situation, NodeId node) {
  if (!situation.list.has_value() || situation.list->contains(node)) {
    return false;
  }
  std::set<NodeId> voters = situation.voters;
  voters.insert(situation.list->begin(), situation.list->end());
  voters.insert(node);
  return 2 * situation.list->size() <= voters.size();
}

bool MayPromote(const VoterSituation& situation, NodeId observer, bool needs_no_list) {
  if (const auto& list = situation.list; list.has_value()) {
    const auto stays = [&](NodeId id) {
      return list->contains(id) || situation.reachable.contains(id);
    };
    // A removal comes first, so that the majority does not grow meanwhile.
    return list->contains(observer) && std::ranges::all_of(situation.voters, stays);
  }
  // One more voter does not raise the majority of an even number.
  return situation.voters.size() % 2 == 0 ||
         (needs_no_list && situation.reachable == situation.voters);
}

}  // namespace kvorum
