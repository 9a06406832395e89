#pragma once

#include <grpcpp/client_context.h>

#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>

#include "client/time_point.h"

namespace kvorum::client {

// Cancels calls when their time is over, by the steady clock. gRPC has deadlines, but the thread of
// gRPC 1.51 that keeps them waits by the wall clock: when that is set back by an hour, no deadline
// of the process comes for an hour. Owned by Endpoints; has a thread of its own from the first
// limit on. Thread-safe.
class CallTimer {
 public:
  // While it lives, `context` is cancelled at `time`. Owned by whoever makes the call.
  class Limit {
   public:
    Limit(CallTimer& timer, grpc::ClientContext& context, TimePoint time);
    ~Limit();
    Limit(const Limit&) = delete;
    Limit& operator=(const Limit&) = delete;

    // The call was cancelled, and is to be taken for one that timed out.
    bool is_over() const;

   private:
    friend class CallTimer;

    CallTimer& timer_;
    grpc::ClientContext& context_;
    bool is_over_ = false;                              // guarded by the timer's mutex
    std::multimap<TimePoint, Limit*>::iterator place_;  // while it is not over
  };

  CallTimer() = default;
  ~CallTimer();
  CallTimer(const CallTimer&) = delete;
  CallTimer& operator=(const CallTimer&) = delete;

 private:
  void Run();

  std::thread thread_;

  std::mutex mutex_;  // guards all below
  std::condition_variable wake_;
  bool stopping_ = false;
  std::multimap<TimePoint, Limit*> limits_;
  TimePoint next_look_ = TimePoint::max();  // the thread sleeps until then
};

}  // namespace kvorum::client
