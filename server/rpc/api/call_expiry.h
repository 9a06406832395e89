#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <thread>
#include <utility>

#include "server/base/mutex.h"
#include "server/base/time.h"

namespace kvorum::rpc {

// Reports calls that have been open for `limit`, so that they can end before gRPC replaces their
// connection and cancels them. It runs its own thread unless there is no limit. Owned by
// UnaryCalls; thread-safe.
class CallExpiry {
 public:
  using OnOld = std::function<void(uint64_t)>;  // also called for calls that have already ended

  CallExpiry(Duration limit, OnOld on_old);  // a zero `limit` disables expiry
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
