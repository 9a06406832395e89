#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/storage.h"

namespace kvorum {

// Of the file system that `directory` is on; `needed_bytes` is left to the caller.
absl::StatusOr<DiskSpace> MeasureDisk(const std::string& directory);

// So much is free that some of it can be put aside.
bool IsPlenty(const DiskSpace& space);

// A file that takes up room of a data directory, to be given back when there is none left: a disk
// that somebody else has filled then still has enough for the log to go on, and for a start. One
// thread at a time.
class Ballast {
 public:
  Ballast(const std::string& data_dir, int64_t size_bytes);

  // Gives it back if `space` is less than what the log needs, and takes it where there is plenty.
  // True: the space is another now.
  bool Adjust(const DiskSpace& space);
  // Gives it back. False: it was not there.
  bool Release();

 private:
  bool Take();

  const std::string path_;
  const int64_t size_bytes_;
};

}  // namespace kvorum
