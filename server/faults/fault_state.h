#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "server/base/mutex.h"
#include "server/faults/broker_check.h"
#include "server/faults/fault_plan.h"

namespace kvorum::trouble {

struct Settings {
  int64_t seed = 0;
  std::set<Kind> kinds;
  Duration session_timeout{};  // of brokers; also the time that they get for each reaction
};

// What the Troublemaker and the taps share: the trouble that is in force, and the brokers that are
// watched. Owned by Troublemaker. Any thread; `mutex` guards all of it, the BrokerChecks included.
struct FaultState {
  static constexpr size_t kMaxBrokers = 100;

  // What is to happen, once, to each stream that was opened before it was ordered.
  struct StreamOrder {
    int64_t serial = 0;
    Kind kind{};
    bool is_overdue = false;  // a stream that has had no commit in parts is cut at any commit
  };

  // The check of a broker, begun if there is none. Null for a negative id, and when kMaxBrokers
  // others are watched that have not ended.
  std::shared_ptr<BrokerCheck> Watch(int32_t broker_id) REQUIRES_LOCK(mutex);
  // The same for a new process: what was seen before is forgotten.
  std::shared_ptr<BrokerCheck> WatchAnew(int32_t broker_id, bool is_announced) REQUIRES_LOCK(mutex);

  bool IsUnderWay(Kind kind) const REQUIRES_LOCK(mutex);
  // By how much the answers of `node` are late.
  std::chrono::milliseconds DelayAt(int32_t node) const REQUIRES_LOCK(mutex);
  // Whether the next answer is to be lost.
  bool LoseAnswer() REQUIRES_LOCK(mutex);

  const Settings settings;
  Mutex mutex;
  std::optional<Step> step GUARDED_BY(mutex);  // under way
  int32_t cut_off_node GUARDED_BY(mutex) = 0;  // whose calls to other controllers fail; 0: none
  bool was_answer_lost GUARDED_BY(mutex) = false;
  StreamOrder order GUARDED_BY(mutex);
  // The subscribers whose next stream gets the second half of `order`, and since when.
  std::map<std::string, std::chrono::steady_clock::time_point> sequels GUARDED_BY(mutex);
  std::map<int32_t, std::shared_ptr<BrokerCheck>> brokers GUARDED_BY(mutex);
  bool must_rewind GUARDED_BY(mutex) =
      false;  // a broker has come that is to see the plan from step 1
};

}  // namespace kvorum::trouble
