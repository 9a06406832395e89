#pragma once

#include <spdlog/async_logger.h>
#include <spdlog/details/thread_pool.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

namespace kvorum {

// Writes text to a descriptor from a thread of its own, so that no caller waits for the reader. If
// the queue is full, a new text replaces the oldest. Thread-safe.
class LogQueue {
 public:
  // Throws std::system_error if the thread cannot be started.
  LogQueue(int fd, size_t capacity, const std::string& thread_name);
  LogQueue(const LogQueue&) = delete;
  LogQueue& operator=(const LogQueue&) = delete;

  void Push(std::string_view text);
  // Waits until each earlier text is written or dropped. Returns false at the deadline.
  bool Flush(std::chrono::steady_clock::time_point deadline);
  // Returns the number of texts that were replaced, or that the descriptor has refused.
  int64_t dropped_count();

 private:
  class Sink;

  const std::shared_ptr<Sink> sink_;
  const std::shared_ptr<spdlog::details::thread_pool>
      thread_;  // its destructor waits for the reader
  const std::shared_ptr<spdlog::async_logger> logger_;
};

// Writes all of `text`, and waits for the reader even if `fd` is non-blocking. Returns false on an
// error. The texts of several threads do not interleave.
bool WriteLogText(int fd, std::string_view text);

}  // namespace kvorum
