#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>

#include "absl/status/status.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/raft/voter_set.h"
#include "storage/storage.h"

namespace kvorum {

struct DiskSpaceConfig {
  // Free space reserved for the operations that continue when growth is rejected. 0 selects the
  // larger of 256 MiB and two snapshots plus the log between them, up to a tenth of the disk.
  int64_t reserve_bytes = 0;
  Duration check_interval = std::chrono::milliseconds(1000);
  // How long free space must stay higher before the level improves.
  Duration calm_interval = std::chrono::seconds(10);
};

// The free space of the local disk. Each level includes the restrictions of the previous ones.
enum class DiskLevel {
  kAmple,
  kLow,    // below twice the reserve: keeps only the newest snapshot and the log after it
  kShort,  // below the reserve: hands over leadership and does not count towards allowing growth
  kFull,   // too little for the next log files: appends nothing
};
std::string_view DiskLevelName(DiskLevel level);

// Tracks free disk space on this node and on the voters. The metadata can grow while a majority has
// enough space. The leader keeps this as soft state that voters report in every Fetch, so the
// restriction ends automatically when space is freed. Owned by Node; loop thread only.
class DiskSpaceMonitor {
 public:
  explicit DiskSpaceMonitor(const DiskSpaceConfig& config) : config_(config) {}

  // Returns when to measure next. Report the result with OnMeasured, or a failure with OnUnknown.
  TimePoint NextCheck() const { return next_check_; }
  void BeginCheck() { next_check_ = kNever; }
  // Returns true if the level changed. `snapshot_bytes` is the size of the newest snapshot, and
  // `log_bytes` is the amount of log that triggers the next one.
  bool OnMeasured(TimePoint now, const DiskSpace& space, int64_t snapshot_bytes, int64_t log_bytes);
  void OnUnknown(TimePoint now) { next_check_ = now + config_.check_interval; }

  DiskLevel level() const { return level_; }
  const DiskSpace& space() const { return space_; }  // as last measured
  int64_t reserve_bytes() const { return reserve_bytes_; }

  // Records a voter's report. A voter that has not reported is assumed to have free space.
  void NoteVoter(const ReplicaKey& voter, bool has_room);
  bool HasRoom(const ReplicaKey& self, const ReplicaKey& voter) const;
  // RESOURCE_EXHAUSTED / DISK_SPACE_LOW while fewer than a majority of `voters` have free space.
  absl::Status CheckGrowth(const ReplicaKey& self, const raft::VoterSet& voters) const;

 private:
  void SetReserve(int64_t snapshot_bytes, int64_t log_bytes);
  // Returns the level for `free_bytes` with every threshold scaled to `percent`.
  DiskLevel LevelFor(int64_t free_bytes, int64_t percent) const;

  const DiskSpaceConfig config_;
  TimePoint next_check_{};
  DiskSpace space_;
  std::optional<int64_t> free_at_start_;
  int64_t reserve_bytes_ = 0;
  DiskLevel level_ = DiskLevel::kAmple;
  DiskLevel last_seen_ = DiskLevel::kFull;  // so that the first measurement counts at once
  std::optional<TimePoint> better_since_;   // every level seen since then was better than level_
  DiskLevel better_level_ = DiskLevel::kAmple;  // the worst of those
  std::set<ReplicaKey> short_voters_;           // can include former voters
};

}  // namespace kvorum
