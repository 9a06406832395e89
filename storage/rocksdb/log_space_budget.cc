#include "storage/rocksdb/log_space_budget.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>

#include "server/base/status_macros.h"

namespace kvorum {
namespace {

// A memtable takes at most these fractions of the disk size and, if the disk is nearly full, of the
// free space.
constexpr int64_t kMemtablesPerDisk = 64;
constexpr int64_t kMemtablesPerFreeRoom = 8;
constexpr int64_t kSmallestMemtableBytes = 64 << 10;
// The space for the log's next files, in memtables: one for a table and one for a write-ahead log.
constexpr int64_t kMemtablesNeeded = 2;
constexpr int64_t kMemtablesOfBallast = 3;

size_t AtMost(size_t memtable_bytes, int64_t bytes) {
  return std::min(memtable_bytes, static_cast<size_t>(std::max(bytes, kSmallestMemtableBytes)));
}

size_t WholeMemtable(const std::string& data_dir, size_t most) {
  const auto disk = MeasureDisk(data_dir);
  return disk.ok() ? AtMost(most, disk->size_bytes / kMemtablesPerDisk) : most;
}

size_t FirstMemtable(const std::string& data_dir, size_t whole) {
  const auto disk = MeasureDisk(data_dir);
  return !disk.ok() || IsPlenty(*disk) ? whole
                                       : AtMost(whole, disk->free_bytes / kMemtablesPerFreeRoom);
}

}  // namespace

LogSpaceBudget::LogSpaceBudget(std::string data_dir, size_t memtable_bytes)
    : data_dir_(std::move(data_dir)),
      whole_bytes_(WholeMemtable(data_dir_, memtable_bytes)),
      memtable_bytes_(FirstMemtable(data_dir_, whole_bytes_)),
      ballast_(data_dir_, kMemtablesOfBallast * static_cast<int64_t>(whole_bytes_)) {}

absl::StatusOr<DiskSpace> LogSpaceBudget::Measure() const {
  KVORUM_ASSIGN_OR_RETURN(DiskSpace space, MeasureDisk(data_dir_));
  space.needed_bytes = kMemtablesNeeded * static_cast<int64_t>(memtable_bytes_.load());
  return space;
}

absl::Status LogSpaceBudget::Check() const {
  const absl::StatusOr<DiskSpace> space = Measure();
  return !space.ok() || space->free_bytes >= space->needed_bytes
             ? absl::OkStatus()
             : absl::ResourceExhaustedError(
                   fmt::format("{} bytes are free on the disk of {}, and the log needs {}",
                               space->free_bytes, data_dir_, space->needed_bytes));
}

absl::StatusOr<DiskSpace> LogSpaceBudget::Adjust(int64_t unflushed_bytes) {
  const int64_t excess = unflushed_bytes - static_cast<int64_t>(memtable_bytes_.load());
  const auto measure = [this, excess]() -> absl::StatusOr<DiskSpace> {
    KVORUM_ASSIGN_OR_RETURN(DiskSpace space, Measure());
    space.free_bytes -= std::clamp<int64_t>(excess, 0, space.free_bytes);
    return space;
  };
  const absl::StatusOr<DiskSpace> space = measure();
  return space.ok() && ballast_.Adjust(*space) ? measure() : space;
}

}  // namespace kvorum
