#pragma once

#include <grpcpp/channel.h>

#include <memory>

#include "server/base/mutex.h"

namespace kvorum::rpc {

// Keeps gRPC's callback threads alive. gRPC 1.51 stops them on the thread that destroys the last
// channel. If that is a callback thread, it joins itself and then uses freed memory. Every class
// that makes callback calls must therefore have this as its first member, and must not be destroyed
// on a gRPC thread.
class CallbackThreads {
 public:
  // Make this the first member of any object that holds a call's context, so that it is released
  // after the context and its channel.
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
  // Waits until every Hold is released.
  ~CallbackThreads();
  CallbackThreads(const CallbackThreads&) = delete;
  CallbackThreads& operator=(const CallbackThreads&) = delete;

 private:
  const std::shared_ptr<grpc::Channel> anchor_;  // never connects
  Mutex mutex_;
  CondVar released_;
  size_t holds_ GUARDED_BY(mutex_) = 0;
};

}  // namespace kvorum::rpc
