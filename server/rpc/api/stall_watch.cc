#include "server/rpc/api/stall_watch.h"

namespace kvorum::rpc {

StallWatch::Call::Call(StallWatch& watch, grpc::CallbackServerContext& context)
    : watch_(watch), context_(context) {
  const MutexLock lock(watch_.mutex_);
  watch_.calls_.insert(this);
}

StallWatch::Call::~Call() {
  const MutexLock lock(watch_.mutex_);
  watch_.calls_.erase(this);
}

StallWatch::StallWatch(Duration timeout)
    : timeout_(timeout), next_check_(ReadSteadyTime() + timeout) {
  loop_.Start(*this);
}

void StallWatch::OnTimer(Now now) {
  next_check_ = now.now + timeout_ / 4;
  // The lock keeps each context alive. gRPC runs no reaction of a stream inside TryCancel.
  const MutexLock lock(mutex_);
  for (Call* call : calls_) {
    if (call->writing_since_.load(std::memory_order_relaxed) <= now.now - timeout_) {
      call->OnWriteDone();
      call->context_.TryCancel();
    }
  }
}

}  // namespace kvorum::rpc
