#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/storage.h"

namespace kvorum {

// Measures the file system that holds `directory`. The caller sets `needed_bytes`.
absl::StatusOr<DiskSpace> MeasureDisk(const std::string& directory);

// Returns true if enough space is free to reserve some of it.
bool IsPlenty(const DiskSpace& space);

// A file that reserves disk space and is deleted when the disk fills up, so that the log can still
// be written and the node can still start. Not thread-safe.
class Ballast {
 public:
  Ballast(const std::string& data_dir, int64_t size_bytes);

  // Deletes the file if `space` is less than the log needs, and creates it if there is plenty.
  // Returns true if the free space changed.
  bool Adjust(const DiskSpace& space);
  // Deletes the file. Returns false if it did not exist.
  bool Release();

 private:
  bool Take();

  const std::string path_;
  const int64_t size_bytes_;
};

}  // namespace kvorum
