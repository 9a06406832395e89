#pragma once

#include <memory>
#include <string>

#include "absl/status/statusor.h"

namespace kvorum {

// A data directory that has no open database yet, held by one process. Released when destroyed, and
// with the process.
class DirectoryLock {
 public:
  // FailedPrecondition if another process has it.
  static absl::StatusOr<std::unique_ptr<DirectoryLock>> Take(const std::string& data_dir);
  ~DirectoryLock();
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;

 private:
  explicit DirectoryLock(int fd) : fd_(fd) {}

  const int fd_;
};

}  // namespace kvorum
