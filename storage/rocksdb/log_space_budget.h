#pragma once

#include <atomic>
#include <cstddef>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/datadir/disk_space.h"

namespace kvorum {

// The room that the log's own files take, by the disk they are on, and what is put aside for them.
// Part of RocksDbStorage; any thread, but for Adjust() and SetWhole(): one.
class LogSpaceBudget {
 public:
  // `memtable_bytes`: the most that a memtable may take, on any disk.
  LogSpaceBudget(std::string data_dir, size_t memtable_bytes);

  // Less than the most on a small disk, and much less on one that was nearly full at the start:
  // there the log goes on with little.
  size_t memtable_bytes() const { return memtable_bytes_.load(); }
  size_t whole_memtable_bytes() const { return whole_bytes_; }
  void SetWhole() { memtable_bytes_ = whole_bytes_; }

  absl::StatusOr<DiskSpace> Measure() const;
  // ResourceExhausted if what is free is for the log alone.
  absl::Status Check() const;
  // As Measure(), after the ballast was given back or taken.
  absl::StatusOr<DiskSpace> Adjust();
  void ReleaseBallast() { ballast_.Release(); }

 private:
  const std::string data_dir_;
  const size_t whole_bytes_;
  std::atomic<size_t> memtable_bytes_;
  Ballast ballast_;
};

}  // namespace kvorum
