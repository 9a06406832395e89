#pragma once

#include <rocksdb/file_system.h>

#include <atomic>
#include <map>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "server/base/mutex.h"

namespace kvorum {

// Detects that the guard or the open write-ahead log no longer has its name. Writes to such a file
// still succeed, but the next start cannot find them. It is a layer of RocksDB's file system,
// because it must learn of each new log before RocksDB deletes the previous one. Owned by
// RocksDbStorage; thread-safe.
class DeletionWatch : public rocksdb::FileSystemWrapper {
 public:
  DeletionWatch(const std::shared_ptr<rocksdb::FileSystem>& target, std::string data_dir);
  ~DeletionWatch() override;

  const char* Name() const override { return "DeletionWatch"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override;

  // Adds the guard's slots. Call it after the guard's first write.
  void WatchGuard();

  // Looks the files up, and returns DirectoryDeletedError from the first deletion on. Blocking.
  absl::Status Check() EXCLUDES_LOCK(mutex_);
  // Returns true if Check has found a deletion.
  bool is_deleted() const { return is_deleted_; }
  // Returns the result of Check if `status` is an error that a deletion can explain.
  absl::Status Explain(const absl::Status& status);

 private:
  struct File {
    std::string path;
    int fd = -1;  // some file systems keep a file's inode number only while it is open
  };

  // Replaces the file that is watched under `role`.
  void Watch(const std::string& role, const std::string& path) EXCLUDES_LOCK(mutex_);

  const std::string data_dir_;
  Mutex mutex_;
  std::map<std::string, File> files_ GUARDED_BY(mutex_);
  absl::Status result_ GUARDED_BY(mutex_);
  std::atomic<bool> is_deleted_ = false;
};

}  // namespace kvorum
