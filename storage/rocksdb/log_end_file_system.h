#pragma once

#include <rocksdb/file_system.h>

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "storage/rocksdb/wal_check.h"

namespace kvorum {

// Ends a write-ahead log or manifest at a fragment whose damaged type claims a recycled file.
// RocksDB 7 treats such a fragment as the end of the file, but RocksDB 11 reads it again forever.
// CheckWals must not read through this class, because it needs the rest of the file. Any thread.
class LogEndFileSystem : public rocksdb::FileSystemWrapper {
 public:
  explicit LogEndFileSystem(const std::shared_ptr<rocksdb::FileSystem>& target)
      : FileSystemWrapper(target) {}

  const char* Name() const override { return "LogEndFileSystem"; }

  rocksdb::IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& options,
                                      std::unique_ptr<rocksdb::FSSequentialFile>* result,
                                      rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::NewSequentialFile(path, options, result, debug);
    const std::string name = path.substr(path.rfind('/') + 1);
    if (!status.ok() || !(name.ends_with(".log") || name.starts_with("MANIFEST-"))) {
      return status;
    }
    std::string bytes;
    status = rocksdb::ReadFileToString(target(), path, &bytes);
    if (const size_t end = FindRecycledFragment(bytes); status.ok() && end < bytes.size()) {
      *result = std::make_unique<Prefix>(std::move(*result), end);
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
};

}  // namespace kvorum
