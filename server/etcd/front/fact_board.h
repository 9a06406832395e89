#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "server/base/mutex.h"
#include "server/base/shared_counter.h"
#include "server/etcd/front/ports.h"

namespace kvorum::etcd {

// Carries the node's facts to the loops of a member, and keeps each loop from being behind a
// response that another one has sent. A turn of the node is published to all loops under one lock.
// So when one loop has taken an image or an outcome, every other loop can take that image too, and
// does so before it handles a request. Owned by the listener.
class FactBoard {
 public:
  explicit FactBoard(size_t loops);

  // These three run on the node loop. A change of the member's state goes to all loops, and the
  // outcome of a request goes to the loop that made it.
  void AddState(Fact fact) { unpublished_state_.push_back(std::move(fact)); }
  void AddOutcome(size_t loop, Fact fact) { queues_[loop].unpublished.push_back(std::move(fact)); }
  // Publishes the added facts. Calls `wake` for each loop that must call Take and does not know it.
  void Publish(absl::FunctionRef<void(size_t loop)> wake) EXCLUDES_LOCK(mutex_);

  // These two run on the given loop. The first returns all its published facts.
  std::vector<Fact> Take(size_t loop) EXCLUDES_LOCK(mutex_);
  // Returns the changes of the state if another loop has taken any that this one lacks. Otherwise
  // it returns nothing, and takes no lock.
  std::vector<Fact> TakeIfBehind(size_t loop) EXCLUDES_LOCK(mutex_);

 private:
  struct Queue {
    std::vector<Fact> unpublished;  // outcomes; node loop only
    int64_t taken_version = 0;      // its own loop only
    // These are guarded by `mutex_`.
    std::vector<Fact> state;
    std::vector<Fact> outcomes;
    bool is_woken = false;
  };

  std::vector<Fact> TakeState(Queue& queue) REQUIRES_LOCK(mutex_);

  std::vector<Fact> unpublished_state_;  // node loop only
  std::vector<size_t> to_wake_;          // likewise
  std::vector<Queue> queues_;            // by loop
  Mutex mutex_;
  int64_t version_ GUARDED_BY(mutex_) = 0;  // counts the publications that changed the state
  SharedCounter highest_taken_version_;     // changes only under `mutex_`
};

}  // namespace kvorum::etcd
