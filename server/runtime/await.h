#pragma once

#include <chrono>
#include <future>
#include <optional>

namespace kvorum {

// Returns the value that a loop promised, or nullopt on timeout or if the loop has stopped.
template <typename T>
std::optional<T> Await(std::future<T> future, std::chrono::steady_clock::time_point until) {
  if (future.wait_until(until) != std::future_status::ready) {
    return std::nullopt;
  }
  try {
    return future.get();
  } catch (const std::future_error&) {
    return std::nullopt;  // the task was dropped without running
  }
}

}  // namespace kvorum
