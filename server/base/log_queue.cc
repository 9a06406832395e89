#include "server/base/log_queue.h"

#include <poll.h>
#include <pthread.h>
#include <spdlog/details/null_mutex.h>
#include <spdlog/sinks/base_sink.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>

#include "absl/cleanup/cleanup.h"
#include "server/base/mutex.h"

namespace kvorum {
namespace {

// The thread blocks all signals, because the main thread waits for them with sigtimedwait.
std::shared_ptr<spdlog::details::thread_pool> StartThread(size_t capacity,
                                                          const std::string& name) {
  sigset_t all{};
  sigset_t previous{};
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &previous);
  const absl::Cleanup restore = [&previous] { pthread_sigmask(SIG_SETMASK, &previous, nullptr); };
  return std::make_shared<spdlog::details::thread_pool>(
      capacity, 1, [name] { pthread_setname_np(pthread_self(), name.c_str()); });
}

}  // namespace

// spdlog's own sinks ignore errors, and hold the lock of `stderr` while they wait, which an exit
// needs too.
class LogQueue::Sink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  explicit Sink(int fd) : fd_(fd) {}

  std::atomic<int64_t> pushed = 0;
  std::atomic<int64_t> refused = 0;
  Mutex mutex;
  CondVar progressed;
  int64_t handled GUARDED_BY(mutex) = 0;

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    refused += WriteLogText(fd_, {message.payload.data(), message.payload.size()}) ? 0 : 1;
    const MutexLock lock(mutex);
    ++handled;
    progressed.NotifyAll();
  }
  void flush_() override {}

  const int fd_;
};

LogQueue::LogQueue(int fd, size_t capacity, const std::string& thread_name)
    : sink_(std::make_shared<Sink>(fd)),
      thread_(StartThread(capacity, thread_name)),
      logger_(std::make_shared<spdlog::async_logger>(
          thread_name, sink_, thread_, spdlog::async_overflow_policy::overrun_oldest)) {}

void LogQueue::Push(std::string_view text) {
  ++sink_->pushed;
  logger_->log(spdlog::level::info, spdlog::string_view_t(text.data(), text.size()));
}

// spdlog's flush neither waits nor has a deadline, and its request would replace a queued text.
bool LogQueue::Flush(std::chrono::steady_clock::time_point deadline) {
  const int64_t pushed = sink_->pushed;
  const MutexLock lock(sink_->mutex);
  while (sink_->handled + static_cast<int64_t>(thread_->overrun_counter()) < pushed) {
    if (!sink_->progressed.WaitUntil(sink_->mutex, deadline)) {
      return false;
    }
  }
  return true;
}

int64_t LogQueue::dropped_count() {
  return static_cast<int64_t>(thread_->overrun_counter()) + sink_->refused;
}

bool WriteLogText(int fd, std::string_view text) {
  static auto* const mutex = new Mutex;  // never destroyed, because threads log during the exit
  const MutexLock lock(*mutex);
  while (!text.empty()) {
    if (const ssize_t written = ::write(fd, text.data(), text.size()); written >= 0) {
      text.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EAGAIN) {
      pollfd writable{.fd = fd, .events = POLLOUT, .revents = 0};
      ::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return false;
    }
  }
  return true;
}

}  // namespace kvorum
