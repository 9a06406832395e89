#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "server/base/ids.h"
#include "server/base/time.h"
#include "server/raft/voter_set.h"
#include "storage/storage.h"

namespace kvorum {

struct DiskSpaceConfig {
  // Free space reserved for the operations that continue when growth is rejected. 0 selects 256
  // MiB, up to a tenth of the disk. The reserve is raised until it holds the next snapshot.
  int64_t reserve_bytes = 0;
  int64_t largest_write_bytes = 0;  // the reserve also holds one such write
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

// Tracks free disk space on this node and on the voters, and keeps the node's own writes from using
// it up. README.md has the rules. The metadata can grow while a majority has enough space. The
// leader keeps this as soft state that voters report in every Fetch, so the restriction ends
// automatically when space is freed. Owned by Node; loop thread only.
class DiskSpaceMonitor {
 public:
  explicit DiskSpaceMonitor(const DiskSpaceConfig& config) : config_(config) {}

  // Returns when to measure next, which is at once if the log may have come close to a threshold.
  // Report the result with OnMeasured, or a failure with OnUnknown.
  TimePoint NextCheck() const;
  // `snapshot_written_bytes` is the progress of a running snapshot, or 0.
  void BeginCheck(int64_t snapshot_written_bytes);
  // Returns true if the level changed. `snapshot_bytes` is the expected size of the next snapshot.
  bool OnMeasured(TimePoint now, const DiskSpace& space, int64_t snapshot_bytes);
  void OnUnknown(TimePoint now);
  // `total_bytes` counts the batches that have become durable since this process started.
  void OnLogWritten(int64_t total_bytes) { log_bytes_ = total_bytes; }
  // Reports a finished snapshot. Its space counts as usable until the older files are deleted.
  void OnSnapshotMade(TimePoint now, int64_t bytes);

  // Returns false if the leader must wait for a measurement before it appends more, given that
  // `pending_bytes` are not durable yet.
  bool MayAppend(int64_t pending_bytes) const;
  // Returns how many more bytes of batches this disk can store. The log leaves a running snapshot
  // the space that it needs.
  int64_t LogCapacity(bool is_snapshot_running) const;
  // Returns true if a snapshot of that size leaves the log the space that it needs.
  bool FitsSnapshot(int64_t bytes) const;
  // Returns true if a snapshot that frees `freed_bytes` must start now to stay above the reserve.
  bool NeedsSnapshot(int64_t freed_bytes) const;
  // Returns true if the disk is low, and the files that the last snapshot replaced still exist.
  bool is_awaiting_deletion() const { return level_ != DiskLevel::kAmple && replaced_bytes_ > 0; }

  DiskLevel level() const { return level_; }
  const DiskSpace& space() const { return space_; }  // as last measured
  int64_t reserve_bytes() const { return reserve_bytes_; }
  // Returns the space above the reserve, as last measured, or nullopt if the disk is ample.
  std::optional<int64_t> spare_bytes() const;

  // Records a voter's report. A voter that has not reported is assumed to have free space.
  void NoteVoter(const ReplicaKey& voter, bool has_room,
                 std::optional<int64_t> spare_bytes = std::nullopt);
  // Returns how much a majority of `voters` can store before it is short, or the largest number if
  // a majority is ample. The disks of a minority do not count, even if one is this node's.
  int64_t SpareBytesOfMajority(const ReplicaKey& self, const raft::VoterSet& voters) const;
  bool HasRoom(const ReplicaKey& self, const ReplicaKey& voter) const;
  // RESOURCE_EXHAUSTED / DISK_SPACE_LOW while fewer than a majority of `voters` have free space.
  // LEADER_NOT_AVAILABLE if they have, but the log is about to take this node's space for a
  // snapshot.
  absl::Status CheckGrowth(const ReplicaKey& self, const raft::VoterSet& voters) const;

 private:
  // Returns the free space below which the next snapshot does not fit, with `margin_percent` of the
  // margin for writes in progress and errors of the estimate.
  int64_t SnapshotThreshold(int64_t margin_percent) const;
  void SetReserve();
  void SetUsableBytes(TimePoint now);
  // Returns the last measurement's level, with every threshold scaled to `percent`.
  DiskLevel LevelAt(int64_t percent) const;
  // Returns how much log can be written after the last measurement without crossing a threshold.
  int64_t Allowance() const;
  // Returns true if so much log was written that the last measurement must be repeated.
  bool IsOutdated() const;
  int64_t unmeasured_bytes() const { return log_bytes_ - measured_log_bytes_; }
  bool has_measured() const { return free_at_start_.has_value(); }

  // The state at the start of a measurement.
  struct Check {
    int64_t log_bytes = 0;
    int64_t snapshot_written_bytes = 0;
    bool is_early = false;  // the log's growth has caused it
  };

  struct VoterReport {
    bool has_room = true;
    std::optional<int64_t> spare_bytes;
  };

  const DiskSpaceConfig config_;
  TimePoint next_check_{};  // kNever during a measurement
  Check check_;
  DiskSpace space_;
  // The free space, plus the space that this node's snapshots occupy only temporarily.
  int64_t usable_bytes_ = 0;
  int64_t snapshot_bytes_ = 0;
  int64_t log_bytes_ = 0;
  int64_t measured_log_bytes_ = 0;  // the part of log_bytes_ that space_ reflects
  int64_t replaced_bytes_ = 0;      // at most this much is about to be freed by the last snapshot
  TimePoint deletion_deadline_{};
  std::optional<int64_t> free_at_start_;
  int64_t reserve_bytes_ = 0;
  DiskLevel level_ = DiskLevel::kAmple;
  DiskLevel last_seen_ = DiskLevel::kFull;  // so that the first measurement counts at once
  std::optional<TimePoint> better_since_;   // every level seen since then was better than level_
  DiskLevel better_level_ = DiskLevel::kAmple;  // the worst of those
  std::map<ReplicaKey, VoterReport> reports_;   // can include former voters
};

}  // namespace kvorum
