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

namespace kvorum::faults {

struct Settings {
  int64_t seed = 0;
  std::set<Kind> kinds;
  Duration session_timeout{};  // of brokers; also the time allowed for each reaction
};

// The state shared by FaultInjector, which owns it, and the interceptors: the active faults and the
// checked brokers. `mutex` guards all of it, including the BrokerChecks.
struct FaultState {
  static constexpr size_t kMaxBrokers = 100;

  // A fault that is applied once to each stream that was open when it was ordered.
  struct StreamOrder {
    int64_t serial = 0;
    Kind kind{};
    bool is_overdue = false;  // a stream without a multi-part commit is then cut at any commit
  };

  // Returns the check of a broker, creating it if necessary. Returns null if the id is negative or
  // kMaxBrokers other checks are still running.
  std::shared_ptr<BrokerCheck> Watch(int32_t broker_id) REQUIRES_LOCK(mutex);
  // Like Watch, but discards earlier observations because the process is new.
  std::shared_ptr<BrokerCheck> WatchAnew(int32_t broker_id, bool is_announced) REQUIRES_LOCK(mutex);

  bool IsUnderWay(Kind kind) const REQUIRES_LOCK(mutex);
  // Returns the delay to add to the responses of `node`.
  std::chrono::milliseconds DelayAt(int32_t node) const REQUIRES_LOCK(mutex);
  // Returns true if the next response must be dropped.
  bool LoseAnswer() REQUIRES_LOCK(mutex);

  const Settings settings;
  Mutex mutex;
  std::optional<Step> step GUARDED_BY(mutex);  // in progress
  int32_t cut_off_node GUARDED_BY(mutex) = 0;  // its calls to other controllers fail; 0 if none
  bool was_answer_lost GUARDED_BY(mutex) = false;
  StreamOrder order GUARDED_BY(mutex);
  // The subscribers whose next stream gets the second half of `order`, and since when.
  std::map<std::string, std::chrono::steady_clock::time_point> sequels GUARDED_BY(mutex);
  std::map<int32_t, std::shared_ptr<BrokerCheck>> brokers GUARDED_BY(mutex);
  bool must_rewind GUARDED_BY(mutex) = false;  // a new broker needs the plan from step 1
};

}  // namespace kvorum::faults
