#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "server/base/mutex.h"
#include "server/base/time.h"
#include "storage/storage.h"

namespace kvorum {

// Computes the pauses between the chunks of one snapshot. Plain value.
class SnapshotRests {
 public:
  // Limits a snapshot to about a fortieth of a core.
  static constexpr int kRestPerWork = 39;
  static constexpr Duration kMaxInAll = std::chrono::seconds(4);  // a caller may be waiting

  struct Step {
    Duration work{};  // CPU time
    int64_t chunk_bytes = 0;
    int64_t log_bytes = 0;  // written since the previous step
  };
  // Returns the pause after `step`. It is zero if nothing was written, or once the log has grown by
  // more than the snapshot, because the log cannot be trimmed until the snapshot is done.
  Duration After(const Step& step);

 private:
  Duration left_ = kMaxInAll;
  int64_t lead_bytes_ = 0;  // snapshot bytes minus new log bytes
};

// Throttles snapshots in favor of writes. Owned by RocksDbStorage. Thread-safe.
class SnapshotPace {
 public:
  // Lowers the scheduling priority of the calling thread, which creates snapshots.
  static void LowerPriority();

  void OnLogWritten(size_t bytes) { log_bytes_ += static_cast<int64_t>(bytes); }
  // Returns `chunks` with pauses in between. A low priority is not enough, because a write passes
  // through many threads, and each would find its core busy and its caches cold.
  Storage::ChunkSource Slowed(Storage::ChunkSource chunks);
  // Ends the current pause and disables all later ones.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  void Rest(Duration time) EXCLUDES_LOCK(mutex_);

  std::atomic<int64_t> log_bytes_ = 0;
  Mutex mutex_;
  CondVar stopped_;
  bool is_stopped_ GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum
