#pragma once

#include <rocksdb/file_system.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"

namespace kvorum {

// A file system that tells of the first write that fails in a file on which a database depends, its
// write-ahead logs and what names its files, before RocksDB hears of it: Debian's is built with
// assertions and may abort on the next use of such a file.
//
// It calls `make_room` before a file is created, and before such a file's first write, at which
// RocksDB allocates its room: the disk may have filled up since it was last measured. Any thread.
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
