#pragma once

#include <rocksdb/file_system.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"

namespace kvorum {

// Reports the first failed write to a critical file (a write-ahead log or a file that lists the
// database's files) before RocksDB sees it. Debian builds RocksDB with assertions, so it can abort
// on the next use of such a file. `make_room` is called before a file is created and before the
// first write to a critical file, when RocksDB preallocates it, because the disk may have filled up
// since it was measured. Thread-safe.
class FailStopFileSystem : public rocksdb::FileSystemWrapper {
 public:
  using OnFailure = std::function<void(const absl::Status&)>;
  using MakeRoom = std::function<void()>;

  FailStopFileSystem(const std::shared_ptr<rocksdb::FileSystem>& target, OnFailure on_failure,
                     MakeRoom make_room)
      : FileSystemWrapper(target),
        on_failure_(std::move(on_failure)),
        make_room_(std::move(make_room)) {}

  const char* Name() const override { return "FailStopFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override;

 private:
  const OnFailure on_failure_;
  const MakeRoom make_room_;
};

}  // namespace kvorum
