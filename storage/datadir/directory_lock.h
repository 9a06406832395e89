#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace kvorum {

// An exclusive lock on a data directory whose database is not open yet. It is released on
// destruction or when the process exits.
class DirectoryLock {
 public:
  // Acquires the lock. Returns FailedPrecondition if another process holds it.
  static absl::StatusOr<std::unique_ptr<DirectoryLock>> Take(const std::string& data_dir);
  ~DirectoryLock();
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;

 private:
  explicit DirectoryLock(int fd) : fd_(fd) {}

  const int fd_;
};

}  // namespace kvorum
