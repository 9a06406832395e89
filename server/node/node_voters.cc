// The part of Node that makes the voters follow the settings.
#include "server/node/node.h"

namespace kvorum {

void Node::MaybePromote(Now now, const raft::FetchRequest& fetch) {
  if (!fetch.asks_to_vote || !serving_state_.IsActiveController()) {
    return;
  }
  if (const auto step =
          promotions_.NextStep(now.now, fetch, core_, peers_, applier_.image()->kafka())) {
    requests_.ChangeQuorum(now, *step, {}, "automatic promotion", [](const auto& /*reply*/) {});
  }
}

void Node::MaybeRemoveRetiredVoter(Now now) {
  if (!serving_state_.IsActiveController()) {
    return;
  }
  if (const auto step =
          promotions_.NextRemoval(now.now, core_, peers_, applier_.image()->kafka())) {
    requests_.ChangeQuorum(now, *step, {}, "controller.quorum.voters",
                           [](const auto& /*reply*/) {});
  }
}

}  // namespace kvorum
