#pragma once

#include <chrono>
#include <functional>
#include <thread>

namespace kvorum::testing {

// The default timeout for an event that a test requires.
inline constexpr std::chrono::milliseconds kPatience{20'000};

// Polls `predicate` until it holds, and returns false if `timeout` passes first. Use it for the
// state of another process, which sends no event to wait for.
inline bool Eventually(const std::function<bool()>& predicate,
                       std::chrono::milliseconds timeout = kPatience) {
  constexpr std::chrono::milliseconds kPollInterval{5};
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  while (!predicate()) {
    if (std::chrono::steady_clock::now() >= deadline) {
      return false;
    }
    std::this_thread::sleep_for(kPollInterval);
  }
  return true;
}

}  // namespace kvorum::testing
