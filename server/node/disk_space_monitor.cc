#include "server/node/disk_space_monitor.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "server/base/errors.h"
#include "server/base/mutants.h"

namespace kvorum {
namespace {

constexpr int64_t kUsualReserveBytes = 256 << 20;
constexpr int64_t kLargestShareOfDisk = 10;  // a divisor: at most one tenth
constexpr int64_t kPercentToRecover = 120;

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

void DiskSpaceMonitor::SetReserve(int64_t snapshot_bytes, int64_t log_bytes) {
  reserve_bytes_ = config_.reserve_bytes;
  if (reserve_bytes_ == 0) {
    reserve_bytes_ = std::min({std::max(kUsualReserveBytes, 2 * (snapshot_bytes + log_bytes)),
                               space_.size_bytes / kLargestShareOfDisk,
                               // A disk that was already this full at startup must keep working.
                               *free_at_start_ / 2});
  }
  reserve_bytes_ = std::max(reserve_bytes_, space_.needed_bytes * 3 / 2);
}

DiskLevel DiskSpaceMonitor::LevelFor(int64_t free_bytes, int64_t percent) const {
  const auto is_below = [&](int64_t bound) { return free_bytes < bound / 100 * percent; };
  return is_below(space_.needed_bytes)  ? DiskLevel::kFull
         : is_below(reserve_bytes_)     ? DiskLevel::kShort
         : is_below(2 * reserve_bytes_) ? DiskLevel::kLow
                                        : DiskLevel::kAmple;
}

bool DiskSpaceMonitor::OnMeasured(TimePoint now, const DiskSpace& space, int64_t snapshot_bytes,
                                  int64_t log_bytes) {
  next_check_ = now + config_.check_interval;
  space_ = space;
  free_at_start_ = free_at_start_.value_or(space.free_bytes);
  SetReserve(snapshot_bytes, log_bytes);
  const DiskLevel before = level_;
  const DiskLevel seen = LevelFor(space.free_bytes, 100);
  const DiskLevel calm = LevelFor(space.free_bytes, kPercentToRecover);
  if (seen > level_) {
    // The level worsens only after two measurements in a row, to ignore short-lived files.
    level_ = std::max(level_, std::min(seen, last_seen_));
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

void DiskSpaceMonitor::NoteVoter(const ReplicaKey& voter, bool has_room) {
  if (has_room) {
    short_voters_.erase(voter);
  } else {
    short_voters_.insert(voter);
  }
}

bool DiskSpaceMonitor::HasRoom(const ReplicaKey& self, const ReplicaKey& voter) const {
  return voter == self ? level_ < DiskLevel::kShort : !short_voters_.contains(voter);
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
    return absl::OkStatus();
  }
  return MakeError(
      ErrorReason::DISK_SPACE_LOW,
      fmt::format(
          "the disks are nearly full on controllers {}, and the metadata cannot grow unless {} of "
          "{} have free space; free up space or enlarge the disks. Deletions still work",
          without, voters.majority(), voters.size()));
}

}  // namespace kvorum
