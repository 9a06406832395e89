#include "server/node/disk_space_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <limits>
#include <string>
#include <vector>

#include "server/base/errors.h"
#include "server/base/mutants.h"

namespace kvorum {
namespace {

constexpr int64_t kUsualReserveBytes = 256 << 20;
constexpr int64_t kLargestShareOfDisk = 10;  // a divisor: at most one tenth
constexpr int64_t kPercentToRecover = 120;
// A batch is stored in the write-ahead log and in a table, and can enlarge the next snapshot.
constexpr int64_t kCopiesInLog = 2;
constexpr int64_t kCopiesOnDisk = 3;
constexpr int64_t kSnapshotMarginShare = 16;  // a divisor
// After this time, older files are taken to stay, for example because a replica is copying them.
constexpr Duration kDeletionWait = std::chrono::seconds(5);

}  // namespace

std::string_view DiskLevelName(DiskLevel level) {
  switch (level) {
    case DiskLevel::kAmple:
      return "ample";
    case DiskLevel::kLow:
      return "low";
    case DiskLevel::kShort:
      return "short";
    case DiskLevel::kFull:
      return "full";
  }
  return "unknown";
}

int64_t DiskSpaceMonitor::SnapshotThreshold(int64_t margin_percent) const {
  const int64_t margin = std::max({space_.needed_bytes / 2, snapshot_bytes_ / kSnapshotMarginShare,
                                   kCopiesInLog * config_.largest_write_bytes});
  return snapshot_bytes_ + space_.needed_bytes + margin * margin_percent / 100;
}

void DiskSpaceMonitor::SetReserve() {
  reserve_bytes_ = config_.reserve_bytes;
  if (reserve_bytes_ == 0) {
    reserve_bytes_ = std::min({kUsualReserveBytes, space_.size_bytes / kLargestShareOfDisk,
                               // A disk that was already this full at startup must keep working.
                               *free_at_start_ / 2});
  }
  reserve_bytes_ = std::max(reserve_bytes_, SnapshotThreshold(100));
}

void DiskSpaceMonitor::SetUsableBytes(TimePoint now) {
  const int64_t expected = usable_bytes_ - (check_.log_bytes - measured_log_bytes_);
  usable_bytes_ = space_.free_bytes + check_.snapshot_written_bytes;
  // The older files can be a little smaller than the snapshot that has replaced them.
  const bool are_deleted =
      check_.snapshot_written_bytes == 0 && usable_bytes_ >= expected - replaced_bytes_ / 4;
  if (are_deleted || now >= deletion_deadline_) {
    replaced_bytes_ = 0;
  }
  usable_bytes_ += std::clamp<int64_t>(expected - usable_bytes_, 0, replaced_bytes_);
  measured_log_bytes_ = check_.log_bytes;
}

DiskLevel DiskSpaceMonitor::LevelAt(int64_t percent) const {
  // The snapshot's share is not scaled, because a disk of three times its size could never recover.
  const int64_t reserve = snapshot_bytes_ + (reserve_bytes_ - snapshot_bytes_) * percent / 100;
  if (space_.free_bytes < space_.needed_bytes * percent / 100) {
    return DiskLevel::kFull;
  }
  if (usable_bytes_ < reserve) {
    return DiskLevel::kShort;
  }
  return usable_bytes_ < 2 * reserve ? DiskLevel::kLow : DiskLevel::kAmple;
}

int64_t DiskSpaceMonitor::Allowance() const {
  if (!has_measured()) {
    return std::numeric_limits<int64_t>::max();
  }
  int64_t distance = std::max<int64_t>(0, space_.free_bytes - space_.needed_bytes);
  for (const int64_t threshold : {2 * reserve_bytes_, reserve_bytes_, SnapshotThreshold(50)}) {
    if (usable_bytes_ >= threshold) {
      distance = std::min(distance, usable_bytes_ - threshold);
    }
  }
  return distance / kCopiesOnDisk;
}

bool DiskSpaceMonitor::IsOutdated() const {
  // Half of the allowance remains for the writes during the measurement. The second limit lets a
  // busy node notice other programs' files in time.
  return unmeasured_bytes() > Allowance() / 2 ||
         (space_.needed_bytes > 0 && unmeasured_bytes() > space_.needed_bytes / 2);
}

TimePoint DiskSpaceMonitor::NextCheck() const {
  return next_check_ != kNever && IsOutdated() ? TimePoint() : next_check_;
}

void DiskSpaceMonitor::BeginCheck(int64_t snapshot_written_bytes) {
  check_ = {.log_bytes = log_bytes_,
            .snapshot_written_bytes = snapshot_written_bytes,
            .is_early = IsOutdated()};
  next_check_ = kNever;
}

void DiskSpaceMonitor::OnUnknown(TimePoint now) {
  next_check_ = now + config_.check_interval;
  measured_log_bytes_ = check_.log_bytes;
}

void DiskSpaceMonitor::OnSnapshotMade(TimePoint now, int64_t bytes) {
  replaced_bytes_ = bytes;
  deletion_deadline_ = now + kDeletionWait;
}

bool DiskSpaceMonitor::MayAppend(int64_t pending_bytes) const {
  return unmeasured_bytes() + pending_bytes <= Allowance();
}

int64_t DiskSpaceMonitor::LogCapacity(bool is_snapshot_running) const {
  if (!has_measured()) {
    return std::numeric_limits<int64_t>::max();
  }
  const int64_t free_bytes = is_snapshot_running
                                 ? std::min(space_.free_bytes, usable_bytes_ - snapshot_bytes_)
                                 : space_.free_bytes;
  const int64_t capacity = (free_bytes - space_.needed_bytes) / kCopiesInLog - unmeasured_bytes();
  return level_ == DiskLevel::kFull ? 0 : std::max<int64_t>(0, capacity);
}

bool DiskSpaceMonitor::FitsSnapshot(int64_t bytes) const {
  return !has_measured() || space_.free_bytes - unmeasured_bytes() >= bytes + space_.needed_bytes;
}

bool DiskSpaceMonitor::NeedsSnapshot(int64_t freed_bytes) const {
  // The snapshot starts halfway to the reserve, which leaves the other half to the writes during
  // it. Close to the reserve, it must still free enough to be worth its cost.
  const int64_t least = (SnapshotThreshold(100) - SnapshotThreshold(0)) / 2;
  return level_ != DiskLevel::kAmple &&
         freed_bytes > std::max(least, usable_bytes_ - unmeasured_bytes() - reserve_bytes_);
}

bool DiskSpaceMonitor::OnMeasured(TimePoint now, const DiskSpace& space, int64_t snapshot_bytes) {
  next_check_ = now + config_.check_interval;
  space_ = space;
  snapshot_bytes_ = snapshot_bytes;
  free_at_start_ = free_at_start_.value_or(space.free_bytes);
  SetUsableBytes(now);
  SetReserve();
  const DiskLevel before = level_;
  const DiskLevel seen = LevelAt(100);
  const DiskLevel calm = LevelAt(kPercentToRecover);
  if (seen > level_) {
    // Other programs' files can be short-lived, so they count only at the second measurement.
    level_ = check_.is_early ? seen : std::max(level_, std::min(seen, last_seen_));
  }
  last_seen_ = seen;
  KVORUM_MUTANT(RoomNeverBack, return level_ != before);
  if (calm >= level_) {
    better_since_.reset();
    return level_ != before;
  }
  better_level_ = better_since_.has_value() ? std::max(better_level_, calm) : calm;
  better_since_ = better_since_.value_or(now);
  if (now - *better_since_ >= config_.calm_interval) {
    level_ = better_level_;
    better_since_.reset();
  }
  return level_ != before;
}

std::optional<int64_t> DiskSpaceMonitor::spare_bytes() const {
  if (level_ == DiskLevel::kAmple) {
    return std::nullopt;
  }
  return level_ == DiskLevel::kLow ? std::max<int64_t>(usable_bytes_ - reserve_bytes_, 0) : 0;
}

void DiskSpaceMonitor::NoteVoter(const ReplicaKey& voter, bool has_room,
                                 std::optional<int64_t> spare_bytes) {
  // A voter of 0.7.0 reports only whether it is short.
  reports_[voter] = {has_room, has_room ? spare_bytes : 0};
}

int64_t DiskSpaceMonitor::SpareBytesOfMajority(const ReplicaKey& self,
                                               const raft::VoterSet& voters) const {
  constexpr int64_t kAmple = std::numeric_limits<int64_t>::max();
  KVORUM_MUTANT(OwnDiskCutsHistories, return spare_bytes().value_or(kAmple));
  std::vector<int64_t> spare;
  for (const auto& [id, voter] : voters.voters()) {
    if (voter.key == self) {
      spare.push_back(spare_bytes().value_or(kAmple));
    } else if (const auto report = reports_.find(voter.key); report != reports_.end()) {
      spare.push_back(report->second.spare_bytes.value_or(kAmple));
    } else {
      spare.push_back(kAmple);
    }
  }
  std::ranges::sort(spare, std::greater());
  return spare.empty() ? kAmple : spare[voters.majority() - 1];
}

bool DiskSpaceMonitor::HasRoom(const ReplicaKey& self, const ReplicaKey& voter) const {
  if (voter == self) {
    return level_ < DiskLevel::kShort;
  }
  const auto report = reports_.find(voter);
  return report == reports_.end() || report->second.has_room;
}

absl::Status DiskSpaceMonitor::CheckGrowth(const ReplicaKey& self,
                                           const raft::VoterSet& voters) const {
  size_t with_room = 0;
  std::string without;
  for (const auto& [id, voter] : voters.voters()) {
    if (HasRoom(self, voter.key)) {
      ++with_room;
    } else {
      without += fmt::format("{}{}", without.empty() ? "" : ", ", id);
    }
  }
  if (with_room >= voters.majority()) {
    return HasRoom(self, self) || usable_bytes_ >= SnapshotThreshold(50)
               ? absl::OkStatus()
               : MakeError(ErrorReason::LEADER_NOT_AVAILABLE,
                           "the disk of this controller is nearly full, so it is handing its "
                           "leadership over; try again shortly");
  }
  return MakeError(
      ErrorReason::DISK_SPACE_LOW,
      fmt::format(
          "the disks are nearly full on controllers {}, and the metadata cannot grow unless {} of "
          "{} have free space; free up space or enlarge the disks. Deletions still work",
          without, voters.majority(), voters.size()));
}

}  // namespace kvorum
