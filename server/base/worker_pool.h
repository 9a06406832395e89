#pragma once

#include <deque>
#include <functional>
#include <string>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "server/base/mutex.h"

namespace kvorum {

// A fixed number of threads for work that may block. The constructor starts all of them, so a task
// never needs a new thread. Tasks begin in order and end in any order.
class WorkerPool {
 public:
  // Called with OK to do the work, or with the reason why it is not done: ResourceExhausted (too
  // many wait) or Cancelled (the pool stops). On a worker, or inside Stop() or Submit() after it.
  using Task = std::function<void(absl::Status)>;

  static constexpr size_t kMaxQueuedTasks = 4096;

  // `name` names the threads in /proc and in health reports. It has at most 15 characters.
  WorkerPool(const std::string& name, int threads);
  ~WorkerPool();
  WorkerPool(const WorkerPool&) = delete;
  WorkerPool& operator=(const WorkerPool&) = delete;

  // Any thread; never blocks.
  void Submit(Task task) EXCLUDES_LOCK(mutex_);

  // Keeps a long task from being reported as stuck. It does nothing outside of a pool's thread.
  static void NoteProgress();

  // Waits for running tasks, cancels the waiting ones. Idempotent; one thread.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  struct Entry {
    Task task;
    absl::Status refusal;
  };

  void Run(const std::string& name) EXCLUDES_LOCK(mutex_);

  Mutex mutex_;
  CondVar wake_;
  std::deque<Entry> queue_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace kvorum
