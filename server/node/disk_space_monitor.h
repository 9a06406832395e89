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
  // Kept free for what goes on when growing does not. 0: 256 MiB, or as much as two snapshots and
  // the log between them, but at most a tenth of the disk.
  int64_t reserve_bytes = 0;
  Duration check_interval = std::chrono::milliseconds(1000);
  // How long there must be more room before anybody counts on it.
  Duration calm_interval = std::chrono::seconds(10);
};

// What the own disk has room for. Each level keeps to what those before it do.
enum class DiskLevel {
  kAmple,
  kLow,    // less than twice the reserve: only the newest snapshot and the log behind it are kept
  kShort,  // less than the reserve: others should lead, and decide whether the state may grow
  kFull,   // less than the log's next files need: nothing is appended
};
std::string_view DiskLevelName(DiskLevel level);

// Who has room for more, here and at the voters. A state may grow while a majority of the disks has
// room for it: soft state of the leader, made of what voters say with each Fetch, so that it ends
// by itself when there is room again. Owned by Node; loop thread only.
class DiskSpaceMonitor {
 public:
  explicit DiskSpaceMonitor(const DiskSpaceConfig& config) : config_(config) {}

  // Time to measure: then OnMeasured, or OnUnknown if that fails.
  TimePoint NextCheck() const { return next_check_; }
  void BeginCheck() { next_check_ = kNever; }
  // `snapshot_bytes`: of the newest; `log_bytes`: after which another is made. True: another level.
  bool OnMeasured(TimePoint now, const DiskSpace& space, int64_t snapshot_bytes, int64_t log_bytes);
  void OnUnknown(TimePoint now) { next_check_ = now + config_.check_interval; }

  DiskLevel level() const { return level_; }
  const DiskSpace& space() const { return space_; }  // as last measured
  int64_t reserve_bytes() const { return reserve_bytes_; }

  // What a voter says of its disk. Who has said nothing has room.
  void NoteVoter(const ReplicaKey& voter, bool has_room);
  bool HasRoom(const ReplicaKey& self, const ReplicaKey& voter) const;
  // RESOURCE_EXHAUSTED / DISK_SPACE_LOW while fewer than a majority of `voters` have room.
  absl::Status CheckGrowth(const ReplicaKey& self, const raft::VoterSet& voters) const;

 private:
  void SetReserve(int64_t snapshot_bytes, int64_t log_bytes);
  // Of `free_bytes`, if every bound were `percent` of what it is.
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
  std::set<ReplicaKey> short_voters_;           // and those who were voters
};

}  // namespace kvorum
