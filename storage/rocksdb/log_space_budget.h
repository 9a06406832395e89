#pragma once

#include <atomic>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/datadir/disk_space.h"

namespace kvorum {

// Sizes the log's files to fit the disk and reserves space for them. Part of RocksDbStorage.
// Thread-safe, except that only one thread may call Adjust() and SetWhole().
class LogSpaceBudget {
 public:
  // `memtable_bytes` is the upper limit of the memtable size on any disk.
  LogSpaceBudget(std::string data_dir, size_t memtable_bytes);

  // Returns the memtable size. It is lower on a small disk, and much lower on a disk that was
  // nearly full at startup, so that the log can continue with little space.
  size_t memtable_bytes() const { return memtable_bytes_.load(); }
  size_t whole_memtable_bytes() const { return whole_bytes_; }
  void SetWhole() { memtable_bytes_ = whole_bytes_; }

  absl::StatusOr<DiskSpace> Measure() const;
  // Returns ResourceExhausted if the remaining free space is needed for the log.
  absl::Status Check() const;
  // Deletes or creates the ballast as needed, and then returns Measure(). Large writes can leave
  // more than one memtable of `unflushed_bytes`, and the space for the excess does not count as
  // free.
  absl::StatusOr<DiskSpace> Adjust(int64_t unflushed_bytes);
  void ReleaseBallast() { ballast_.Release(); }

 private:
  const std::string data_dir_;
  const size_t whole_bytes_;
  std::atomic<size_t> memtable_bytes_;
  Ballast ballast_;
};

}  // namespace kvorum
