#pragma once

#include <grpcpp/client_context.h>

#include <condition_variable>
#include <map>
#include <mutex>
#include <thread>

#include "client/time_point.h"

namespace kvorum::client {

// Cancels calls at their deadlines, using the steady clock. The timer thread of gRPC 1.51 waits on
// the wall clock, so setting that clock back by an hour delays all gRPC deadlines by an hour. Owned
// by Endpoints. It starts its thread with the first limit. Thread-safe.
class CallTimer {
 public:
  // Cancels `context` at `time`, unless it is destroyed first. Owned by the caller.
  class Limit {
   public:
    Limit(CallTimer& timer, grpc::ClientContext& context, TimePoint time);
    ~Limit();
    Limit(const Limit&) = delete;
    Limit& operator=(const Limit&) = delete;

    // Returns true if the call was cancelled by this limit and must be treated as timed out.
    bool is_over() const;

   private:
    friend class CallTimer;

    CallTimer& timer_;
    grpc::ClientContext& context_;
    bool is_over_ = false;                              // guarded by the timer's mutex
    std::multimap<TimePoint, Limit*>::iterator place_;  // valid until the limit expires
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
