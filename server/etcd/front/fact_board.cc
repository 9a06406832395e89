#include "server/etcd/front/fact_board.h"

#include <algorithm>
#include <iterator>

#include "server/base/mutants.h"

namespace kvorum::etcd {

FactBoard::FactBoard(size_t loops) : queues_(loops) {}

void FactBoard::Publish(absl::FunctionRef<void(size_t loop)> wake) {
  const bool has_state = !unpublished_state_.empty();
  const auto has_none = [](const Queue& queue) { return queue.unpublished.empty(); };
  if (!has_state && std::ranges::all_of(queues_, has_none)) {
    return;
  }
  {
    const MutexLock lock(mutex_);
    version_ += has_state ? 1 : 0;
    for (size_t loop = 0; loop < queues_.size(); ++loop) {
      Queue& queue = queues_[loop];
      const bool has_outcomes = !queue.unpublished.empty();
      if ((has_state || has_outcomes) && !std::exchange(queue.is_woken, true)) {
        // Waking a thread takes a system call, so the loops whose clients wait go first.
        to_wake_.insert(has_outcomes ? to_wake_.begin() : to_wake_.end(), loop);
      }
      std::ranges::copy(unpublished_state_, std::back_inserter(queue.state));
      std::ranges::move(queue.unpublished, std::back_inserter(queue.outcomes));
      queue.unpublished.clear();
    }
  }
  unpublished_state_.clear();
  std::ranges::for_each(to_wake_, wake);
  to_wake_.clear();
}

std::vector<Fact> FactBoard::Take(size_t loop) {
  Queue& queue = queues_[loop];
  const MutexLock lock(mutex_);
  queue.is_woken = false;
  std::vector<Fact> facts = TakeState(queue);
  facts.insert(facts.end(), std::make_move_iterator(queue.outcomes.begin()),
               std::make_move_iterator(queue.outcomes.end()));
  queue.outcomes.clear();
  return facts;
}

// The other loop has raised the counter before it sent its response, and this loop reads the
// counter after it has received the request that followed. The sockets order the two accesses.
std::vector<Fact> FactBoard::TakeIfBehind(size_t loop) {
  KVORUM_MUTANT(LoopStaysBehind, return {});
  Queue& queue = queues_[loop];
  if (queue.taken_version >= highest_taken_version_.value()) {
    return {};
  }
  const MutexLock lock(mutex_);
  return TakeState(queue);
}

std::vector<Fact> FactBoard::TakeState(Queue& queue) {
  queue.taken_version = version_;
  highest_taken_version_.Add(version_ - highest_taken_version_.value());
  return std::exchange(queue.state, {});
}

}  // namespace kvorum::etcd
