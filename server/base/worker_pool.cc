#include "server/base/worker_pool.h"

#include <fmt/format.h>
#include <pthread.h>

#include <utility>

#include "server/base/heartbeat.h"

namespace kvorum {
namespace {

thread_local Heartbeat* worker_heartbeat = nullptr;

}  // namespace

WorkerPool::WorkerPool(const std::string& name, int threads) {
  for (int i = 0; i < threads; ++i) {
    threads_.emplace_back([this, name] { Run(name); });
  }
}

WorkerPool::~WorkerPool() { Stop(); }

void WorkerPool::Submit(Task task) {
  {
    MutexLock lock(mutex_);
    if (!stopping_) {
      Entry entry{.task = std::move(task), .refusal = absl::OkStatus()};
      if (queue_.size() >= kMaxQueuedTasks) {
        entry.refusal = absl::ResourceExhaustedError(
            fmt::format("{} tasks are already waiting; try again later", queue_.size()));
      }
      queue_.push_back(std::move(entry));
      wake_.NotifyOne();
      return;
    }
  }
  task(absl::CancelledError("this controller is stopping"));
}

void WorkerPool::Stop() {
  {
    MutexLock lock(mutex_);
    stopping_ = true;
    wake_.NotifyAll();
  }
  for (std::thread& thread : threads_) {
    thread.join();
  }
  threads_.clear();
  std::deque<Entry> cancelled;
  {
    MutexLock lock(mutex_);
    cancelled.swap(queue_);
  }
  for (Entry& entry : cancelled) {
    entry.task(absl::CancelledError("this controller is stopping"));
  }
}

void WorkerPool::NoteProgress() {
  if (worker_heartbeat != nullptr) {
    worker_heartbeat->Beat();
  }
}

void WorkerPool::Run(const std::string& name) {
  pthread_setname_np(pthread_self(), name.c_str());
  Heartbeat heartbeat(name, ThreadKind::kWorker);
  worker_heartbeat = &heartbeat;
  while (true) {
    heartbeat.Beat();
    Entry entry;
    {
      MutexLock lock(mutex_);
      while (queue_.empty() && !stopping_) {
        wake_.WaitUntil(mutex_, heartbeat.next_beat());
        heartbeat.Beat();
      }
      if (stopping_) {
        worker_heartbeat = nullptr;
        return;
      }
      entry = std::move(queue_.front());
      queue_.pop_front();
    }
    entry.task(entry.refusal);
  }
}

}  // namespace kvorum
