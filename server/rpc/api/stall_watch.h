#pragma once

#include <grpcpp/server_context.h>

#include <atomic>
#include <set>

#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/runtime/clock.h"
#include "server/runtime/event_loop.h"

namespace kvorum::rpc {

// Cancels streaming calls whose client has stopped reading, so that they release what they hold. It
// checks on its own thread, and a write costs only two atomic stores. Owned by GrpcServer;
// thread-safe.
class StallWatch final : private LoopDriver {
 public:
  // Watches one call. It must be destroyed before the call's OnDone returns.
  class Call {
   public:
    Call(StallWatch& watch, grpc::CallbackServerContext& context);
    ~Call();
    Call(const Call&) = delete;
    Call& operator=(const Call&) = delete;

    void OnWriteStarted() { writing_since_.store(ReadSteadyTime(), std::memory_order_relaxed); }
    void OnWriteDone() { writing_since_.store(kNever, std::memory_order_relaxed); }

   private:
    friend class StallWatch;

    StallWatch& watch_;
    grpc::CallbackServerContext& context_;
    std::atomic<TimePoint> writing_since_{kNever};
  };

  // A call is cancelled once a write has taken `timeout`, or up to a quarter longer.
  explicit StallWatch(Duration timeout);
  ~StallWatch() override { loop_.Stop(); }
  StallWatch(const StallWatch&) = delete;
  StallWatch& operator=(const StallWatch&) = delete;

 private:
  TimePoint NextDeadline() const override { return next_check_; }
  void OnTimer(Now now) override EXCLUDES_LOCK(mutex_);
  void OnTurnEnd(Now /*now*/) override {}

  const Duration timeout_;
  TimePoint next_check_;
  Mutex mutex_;
  std::set<Call*> calls_ GUARDED_BY(mutex_);
  EventLoop loop_{"kv-stalls", Mailbox::Limits()};
};

}  // namespace kvorum::rpc
