#pragma once

#include <algorithm>
#include <cstdint>
#include <set>

#include "server/base/mutants.h"

namespace kvorum::controller {

// Admits each number of one sender's batches at most once, in any order. The window holds the
// highest numbers that are still missing, so any amount of small batches can overtake a large one.
// Plain value.
class BatchWindow {
 public:
  // A sender has only a few batches in flight. The other missing numbers are of lost batches.
  static constexpr int64_t kMaxMissing = 64;

  // Returns true if the batch may execute. It then never returns true for that number again, and
  // neither does it after returning false.
  bool Admit(int64_t number) {
    if (number <= highest_) {
      KVORUM_MUTANT(OvertakenBatchDropped, return false);
      return missing_.erase(number) > 0;
    }
    for (int64_t skipped = std::max(highest_ + 1, number - kMaxMissing); skipped < number;
         ++skipped) {
      missing_.insert(skipped);
    }
    while (std::ssize(missing_) > kMaxMissing) {
      missing_.erase(missing_.begin());
    }
    highest_ = number;
    return true;
  }

 private:
  int64_t highest_ = 0;
  std::set<int64_t> missing_;  // below `highest_`
};

}  // namespace kvorum::controller
