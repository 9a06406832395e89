#include "storage/rocksdb/snapshot_pace.h"

#include <sys/resource.h>

#include <algorithm>
#include <ctime>
#include <utility>

#include "server/base/worker_pool.h"

namespace kvorum {
namespace {

Duration ThreadCpuTime() {
  timespec time{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
  return std::chrono::duration_cast<Duration>(std::chrono::seconds(time.tv_sec) +
                                              std::chrono::nanoseconds(time.tv_nsec));
}

}  // namespace

Duration SnapshotRests::After(const Step& step) {
  lead_bytes_ += step.chunk_bytes - step.log_bytes;
  if (step.log_bytes == 0 || lead_bytes_ <= 0) {
    return Duration::zero();
  }
  const Duration rest = std::min(left_, step.work * kRestPerWork);
  left_ -= rest;
  return rest;
}

// Lowers the priority of the calling snapshot thread. It avoids the lowest priority, because the
// log would then grow without bound on a machine that is never idle.
void SnapshotPace::LowerPriority() {
  constexpr int kNiceness = 10;  // about a tenth of the CPU share of a normal thread
  setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + kNiceness);  // per thread on Linux
}

Storage::ChunkSource SnapshotPace::Slowed(Storage::ChunkSource chunks) {
  return [this, chunks = std::move(chunks), rests = SnapshotRests(), cpu_before = ThreadCpuTime(),
          log_before = log_bytes_.load()]() mutable {
    std::optional<std::string> chunk = chunks();
    WorkerPool::NoteProgress();
    if (chunk.has_value()) {
      const Duration cpu = ThreadCpuTime();
      const int64_t log = log_bytes_;
      Rest(rests.After({.work = cpu - std::exchange(cpu_before, cpu),
                        .chunk_bytes = std::ssize(*chunk),
                        .log_bytes = log - std::exchange(log_before, log)}));
    }
    return chunk;
  };
}

void SnapshotPace::Rest(Duration time) {
  const auto end = std::chrono::steady_clock::now() + time;
  MutexLock lock(mutex_);
  while (time > Duration::zero() && !is_stopped_ && stopped_.WaitUntil(mutex_, end)) {
  }
}

void SnapshotPace::Stop() {
  MutexLock lock(mutex_);
  is_stopped_ = true;
  stopped_.NotifyAll();
}

}  // namespace kvorum
