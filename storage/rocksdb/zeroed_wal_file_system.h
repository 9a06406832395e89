#pragma once

#include <rocksdb/file_system.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

namespace kvorum {

// The zeros are written in steps of this size, together with the write that needs them.
inline constexpr size_t kWalZeroStepBytes = 256 << 10;
// A larger write gets no zeros after it, because writing its bytes twice costs more than it saves.
inline constexpr size_t kWalSmallWriteBytes = 32 << 10;

// Keeps zeros ahead of the records in each write-ahead log, and truncates the log when it is
// closed. A write that replaces zeros changes neither the size nor the extents of the file, so its
// sync writes no metadata. FindTornEnd recognizes such a write if it was interrupted.
//
// The zeros stay within the space that RocksDB preallocates. That allocation can fail unnoticed, so
// a step is also omitted if `has_room` returns false. Part of RocksDbStorage. Thread-safe.
class ZeroedWalFileSystem : public rocksdb::FileSystemWrapper {
 public:
  using HasRoom = std::function<bool(int64_t bytes)>;

  ZeroedWalFileSystem(const std::shared_ptr<rocksdb::FileSystem>& target, HasRoom has_room)
      : FileSystemWrapper(target), has_room_(std::move(has_room)) {}

  const char* Name() const override { return "ZeroedWalFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* result,
                                    rocksdb::IODebugContext* debug) override;

 private:
  const HasRoom has_room_;
};

}  // namespace kvorum
