#include "client/call_timer.h"

namespace kvorum::client {

CallTimer::Limit::Limit(CallTimer& timer, grpc::ClientContext& context, TimePoint time)
    : timer_(timer), context_(context) {
  bool is_first = false;
  {
    const std::lock_guard<std::mutex> lock(timer_.mutex_);
    place_ = timer_.limits_.emplace(time, this);
    is_first = time < timer_.next_look_;
    if (!timer_.thread_.joinable()) {
      timer_.thread_ = std::thread([&timer] { timer.Run(); });
    }
  }
  if (is_first) {
    timer_.wake_.notify_one();
  }
}

CallTimer::Limit::~Limit() {
  const std::lock_guard<std::mutex> lock(timer_.mutex_);
  if (!is_over_) {
    timer_.limits_.erase(place_);
  }
}

bool CallTimer::Limit::is_over() const {
  const std::lock_guard<std::mutex> lock(timer_.mutex_);
  return is_over_;
}

CallTimer::~CallTimer() {
  {
    const std::lock_guard<std::mutex> lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_one();
  if (thread_.joinable()) {
    thread_.join();
  }
}

void CallTimer::Run() {
  std::unique_lock<std::mutex> lock(mutex_);
  while (!stopping_) {
    const auto first = limits_.begin();
    if (first != limits_.end() && first->first <= TimePoint::Steady::now()) {
      first->second->is_over_ = true;
      // The lock keeps the context alive. TryCancel runs none of our code.
      first->second->context_.TryCancel();
      limits_.erase(first);
      continue;
    }
    next_look_ = first == limits_.end() ? TimePoint::max() : first->first;
    if (first == limits_.end()) {
      wake_.wait(lock);
    } else {
      wake_.wait_until(lock, next_look_);
    }
  }
}

}  // namespace kvorum::client
