#pragma once

#include <rocksdb/file_system.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "server/base/mutex.h"
#include "storage/rocksdb/wal_check.h"

namespace kvorum {

// Ends a write-ahead log or manifest at a fragment whose damaged type claims a recycled file.
// RocksDB 7 treats such a fragment as the end of the file, but RocksDB 11 reads it again forever.
// It also hides the torn end of the newest log from a read-only database, which cannot repair it.
// CheckWals must not read through this class, because it needs the rest of the file. Any thread.
class LogEndFileSystem : public rocksdb::FileSystemWrapper {
 public:
  explicit LogEndFileSystem(const std::shared_ptr<rocksdb::FileSystem>& target)
      : FileSystemWrapper(target) {}

  const char* Name() const override { return "LogEndFileSystem"; }

  // Takes the results of CheckWals, so that those files are not read again to find their ends.
  void SetCheckedWals(CheckedWals wals) EXCLUDES_LOCK(mutex_) {
    MutexLock lock(mutex_);
    checked_ = std::move(wals);
  }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* result,
                                      rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::NewSequentialFile(path, options, result, debug);
    const std::string name = path.substr(path.rfind('/') + 1);
    if (!status.ok() || !(name.ends_with(".log") || name.starts_with("MANIFEST-"))) {
      return status;
    }
    std::optional<CheckedWal> log = TakeChecked(path);
    uint64_t size = 0;
    if (!log.has_value() || !target()->GetFileSize(path, options.io_options, &size, debug).ok() ||
        size != log->size) {
      std::string bytes;
      status = rocksdb::ReadFileToString(target(), path, &bytes);
      log = CheckedWal{.size = bytes.size(), .end = FindRecycledFragment(bytes)};
    }
    if (status.ok() && log->end < log->size) {
      *result = std::make_unique<Prefix>(std::move(*result), log->end);
    }
    return status;
  }

 private:
  class Prefix final : public rocksdb::FSSequentialFileOwnerWrapper {
   public:
    Prefix(std::unique_ptr<rocksdb::FSSequentialFile> file, size_t size)
        : FSSequentialFileOwnerWrapper(std::move(file)), left_(size) {}

    rocksdb::IOStatus Read(size_t size, const rocksdb::IOOptions& options, rocksdb::Slice* result,
                           char* scratch, rocksdb::IODebugContext* debug) override {
      rocksdb::IOStatus status =
          target()->Read(std::min(size, left_), options, result, scratch, debug);
      left_ -= status.ok() ? result->size() : 0;
      return status;
    }

   private:
    size_t left_;
  };

  // Returns each result only once, because the file can change after RocksDB has recovered it.
  std::optional<CheckedWal> TakeChecked(const std::string& path) EXCLUDES_LOCK(mutex_) {
    MutexLock lock(mutex_);
    const auto entry = checked_.extract(path);
    return entry.empty() ? std::nullopt : std::optional(entry.mapped());
  }

  Mutex mutex_;
  CheckedWals checked_ GUARDED_BY(mutex_);
};

}  // namespace kvorum
