#include "server/rpc/api/call_expiry.h"

#include <pthread.h>

#include "server/runtime/clock.h"

namespace kvorum::rpc {

CallExpiry::CallExpiry(Duration limit, OnOld on_old) : limit_(limit), on_old_(std::move(on_old)) {
  if (limit_ > Duration::zero()) {
    thread_ = std::thread([this] { Run(); });
  }
}

CallExpiry::~CallExpiry() {
  {
    MutexLock lock(mutex_);
    is_stopping_ = true;
    changed_.NotifyAll();
  }
  if (thread_.joinable()) {
    thread_.join();
  }
}

void CallExpiry::Begin(uint64_t call) {
  if (limit_ > Duration::zero()) {
    MutexLock lock(mutex_);
    ends_.emplace_back(ReadClock().now + limit_, call);
    changed_.NotifyAll();
  }
}

void CallExpiry::Run() {
  pthread_setname_np(pthread_self(), "kv-ages");
  while (true) {
    uint64_t old = 0;
    {
      MutexLock lock(mutex_);
      while (!is_stopping_ && (ends_.empty() || ends_.front().first > ReadClock().now)) {
        if (ends_.empty()) {
          changed_.Wait(mutex_);
        } else {
          changed_.WaitUntil(mutex_, ToSteadyTime(ends_.front().first));
        }
      }
      if (is_stopping_) {
        return;
      }
      old = ends_.front().second;
      ends_.pop_front();
    }
    on_old_(old);
  }
}

}  // namespace kvorum::rpc
