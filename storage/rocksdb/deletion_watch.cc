#include "storage/rocksdb/deletion_watch.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "storage/datadir/guard_file.h"
#include "storage/datadir/meta_properties.h"
#include "storage/deleted_directory.h"

namespace kvorum {

DeletionWatch::DeletionWatch(const std::shared_ptr<rocksdb::FileSystem>& target,
                             std::string data_dir)
    : FileSystemWrapper(target), data_dir_(std::move(data_dir)) {}

DeletionWatch::~DeletionWatch() {
  for (const auto& [role, file] : files_) {
    ::close(file.fd);
  }
}

rocksdb::IOStatus DeletionWatch::NewWritableFile(const std::string& path,
                                                 const rocksdb::FileOptions& options,
                                                 std::unique_ptr<rocksdb::FSWritableFile>* result,
                                                 rocksdb::IODebugContext* debug) {
  const bool is_log = path.ends_with(".log") && path.starts_with(LogDirectory(data_dir_));
  if (is_log) {
    Check().IgnoreError();  // the new log would hide the deletion of the previous one
  }
  rocksdb::IOStatus status = FileSystemWrapper::NewWritableFile(path, options, result, debug);
  if (is_log && status.ok()) {
    Watch("log", path);
  }
  return status;
}

void DeletionWatch::WatchGuard() {
  for (int slot = 0; slot < kGuardSlots; ++slot) {
    const std::string path = GuardPath(data_dir_, slot);
    Watch(path, path);
  }
}

void DeletionWatch::Watch(const std::string& role, const std::string& path) {
  const MutexLock lock(mutex_);
  if (const auto previous = files_.extract(role); !previous.empty()) {
    ::close(previous.mapped().fd);
  }
  if (const int fd = ::open(path.c_str(), O_PATH | O_CLOEXEC); fd >= 0) {
    files_[role] = {path, fd};
  }
}

absl::Status DeletionWatch::Check() {
  const MutexLock lock(mutex_);
  for (const auto& [role, file] : files_) {
    struct stat named{};
    struct stat held{};
    // Other errors do not show that the file is gone.
    const bool is_gone = ::stat(file.path.c_str(), &named) == 0
                             ? ::fstat(file.fd, &held) == 0 && named.st_ino != held.st_ino
                             : errno == ENOENT || errno == ENOTDIR;
    if (is_gone) {
      result_.Update(DirectoryDeletedError(file.path));
      is_deleted_ = true;
    }
  }
  return result_;
}

absl::Status DeletionWatch::Explain(const absl::Status& status) {
  const absl::Status deletion = status.ok() ? status : Check();
  return deletion.ok() ? status : deletion;
}

}  // namespace kvorum
