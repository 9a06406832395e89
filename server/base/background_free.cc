#include "server/base/background_free.h"

#include <atomic>

#include "server/base/worker_pool.h"

namespace kvorum {
namespace {

// It is never destroyed, because images can be released until the process exits.
std::atomic<WorkerPool*> freeing_pool = nullptr;

}  // namespace

void StartBackgroundFreeing() {
  static auto* const pool = new WorkerPool("kv-free", 1);
  freeing_pool.store(pool);
}

void FreeInBackground(std::function<void()> release) {
  if (WorkerPool* pool = freeing_pool.load()) {
    // The pool also calls a task that it refuses.
    pool->Submit([release = std::move(release)](const absl::Status&) { release(); });
  } else {
    release();
  }
}

}  // namespace kvorum
