#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

#include "server/base/mutex.h"
#include "server/base/time.h"
#include "storage/storage.h"

namespace kvorum {

// Says how long the making of one snapshot rests after a chunk. Plain value.
class SnapshotRests {
 public:
  static constexpr int kRestPerWork = 39;                         // it takes a fortieth of a core
  static constexpr Duration kMaxInAll = std::chrono::seconds(4);  // somebody may wait for it

  struct Step {
    Duration work{};  // of the processor
    int64_t chunk_bytes = 0;
    int64_t log_bytes = 0;  // written since the step before
  };
  // None while nobody writes. None either once the log has grown by more than the snapshot: it is
  // the snapshot that lets the log be cut.
  Duration After(const Step& step);

 private:
  Duration left_ = kMaxInAll;
  int64_t lead_bytes_ = 0;  // of the snapshot over the log
};

// Makes snapshots give way to writes. Owned by RocksDbStorage; any thread.
class SnapshotPace {
 public:
  // For the thread that makes snapshots: it runs when others have had their turn.
  static void LowerPriority();

  void OnLogWritten(size_t bytes) { log_bytes_ += static_cast<int64_t>(bytes); }
  // `chunks`, with rests in between. A low priority alone is not enough: a write passes through
  // many threads, and each finds its core taken and its caches cold.
  Storage::ChunkSource Slowed(Storage::ChunkSource chunks);
  // Ends all rests, for good.
  void Stop() EXCLUDES_LOCK(mutex_);

 private:
  void Rest(Duration time) EXCLUDES_LOCK(mutex_);

  std::atomic<int64_t> log_bytes_ = 0;
  Mutex mutex_;
  CondVar stopped_;
  bool is_stopped_ GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum
