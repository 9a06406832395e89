#pragma once

#include <atomic>
#include <chrono>

#include "client/time_point.h"

namespace kvorum::client {

// Decides whether a call joins a batch. It is the base of the batchers of writes and of gets, which
// a ControllerClient owns. Thread-safe.
class CallBatcher {
 public:
  // With fewer concurrent calls, separate ones are faster because they wake no other thread.
  static constexpr int kMinOverlap = 4;
  // Batching is tried again after this time, because the controller or the proxy may have changed.
  static constexpr std::chrono::minutes kPauseTime{1};

  // Counts one attempt as in progress during its lifetime, whether or not it is batched.
  class Caller {
   public:
    explicit Caller(CallBatcher& batcher) : batcher_(batcher), place_(++batcher.callers_) {}
    ~Caller() { --batcher_.callers_; }
    Caller(const Caller&) = delete;
    Caller& operator=(const Caller&) = delete;

    // Returns true if the attempt should join a batch.
    bool has_company() const {
      return place_ >= kMinOverlap && TimePoint::Steady::now() >= batcher_.paused_until_.load();
    }

   private:
    CallBatcher& batcher_;
    const int place_;
  };

  // Sends all calls separately for kPauseTime.
  void Pause() { paused_until_ = TimePoint::Steady::now() + kPauseTime; }

 private:
  std::atomic<int> callers_ = 0;
  std::atomic<TimePoint::Steady::time_point> paused_until_ = TimePoint::Steady::time_point::min();
};

}  // namespace kvorum::client
