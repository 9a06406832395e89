#pragma once

#include <grpcpp/channel.h>

#include <memory>

#include "server/base/mutex.h"

namespace kvorum::rpc {

// Keeps gRPC's callback threads. gRPC 1.51 ends them with the last channel, from whichever thread
// destroys it; if that is one of themselves, at the end of a callback, it joins itself and goes on
// in freed memory. So whoever makes calls with callbacks owns one of these, as its first member,
// and is destroyed by a thread of ours.
class CallbackThreads {
 public:
  // The first member of whatever holds a call's context: it is released when the context, and with
  // that the channel, has been let go of.
  class Hold {
   public:
    explicit Hold(CallbackThreads& threads);
    ~Hold();
    Hold(const Hold&) = delete;
    Hold& operator=(const Hold&) = delete;

   private:
    CallbackThreads& threads_;
  };

  CallbackThreads();
  // Waits until nothing holds it.
  ~CallbackThreads();
  CallbackThreads(const CallbackThreads&) = delete;
  CallbackThreads& operator=(const CallbackThreads&) = delete;

 private:
  const std::shared_ptr<grpc::Channel> anchor_;  // leads nowhere
  Mutex mutex_;
  CondVar released_;
  size_t holds_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::rpc
