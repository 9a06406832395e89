#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <thread>
#include <utility>

#include "server/base/mutex.h"
#include "server/base/time.h"

namespace kvorum::rpc {

// Tells when calls have been open for `limit`, so that they end before gRPC replaces their
// connection and cuts what is left on it. Owned by UnaryCalls; any thread. It has one of its own,
// unless there is no limit.
class CallExpiry {
 public:
  using OnOld = std::function<void(uint64_t)>;  // of calls that are over, too

  CallExpiry(Duration limit, OnOld on_old);  // zero: without a limit
  ~CallExpiry();
  CallExpiry(const CallExpiry&) = delete;
  CallExpiry& operator=(const CallExpiry&) = delete;

  void Begin(uint64_t call) EXCLUDES_LOCK(mutex_);

 private:
  void Run() EXCLUDES_LOCK(mutex_);

  const Duration limit_;
  const OnOld on_old_;
  Mutex mutex_;
  CondVar changed_;
  std::deque<std::pair<TimePoint, uint64_t>> ends_ GUARDED_BY(mutex_);  // in order
  bool is_stopping_ GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

}  // namespace kvorum::rpc
