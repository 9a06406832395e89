#pragma once

#include <algorithm>
#include <chrono>
#include <set>

#include "server/base/ids.h"
#include "server/base/time.h"

namespace kvorum::shards {

// Limits the moves that level one topic by load. It begins empty. Plain value.
class MoveBudget {
 public:
  explicit MoveBudget(TimePoint now) : last_refill_(now) {}

  // Adds the moves that have accrued. A tenth of an hour's can be saved up.
  void Refill(TimePoint now, int32_t moves_per_hour) {
    const std::chrono::duration<double, std::chrono::hours::period> time = now - last_refill_;
    last_refill_ = now;
    saved_ = std::min(saved_ + time.count() * moves_per_hour, std::max(moves_per_hour / 10.0, 1.0));
  }

  // Adds the moves that give a new node its share, unless they were added before.
  void AddNode(BrokerEpoch lease, double partitions) {
    for_new_nodes_ += counted_.insert(lease).second ? partitions : 0;
  }
  void ForgetNode(BrokerEpoch lease) { counted_.erase(lease); }
  // Withdraws the moves for new nodes, because those have their share.
  void NoteLevel() { for_new_nodes_ = 0; }

  // Returns false if no move is left.
  bool Spend() {
    if (for_new_nodes_ <= 0 && saved_ < 1) {
      return false;
    }
    double& account = for_new_nodes_ > 0 ? for_new_nodes_ : saved_;
    account = std::max(account - 1, 0.0);
    return true;
  }

 private:
  TimePoint last_refill_;
  double saved_ = 0;
  double for_new_nodes_ = 0;
  std::set<BrokerEpoch> counted_;
};

}  // namespace kvorum::shards
