#pragma once

#include <rocksdb/file_system.h>

#include <memory>
#include <string>
#include <string_view>

namespace kvorum {

// The suffix of a snapshot's table file before it is ingested. RocksDB ignores such files.
inline constexpr std::string_view kUnfinishedSuffix = ".part";

// Lets RocksDB ingest a snapshot on a file system without hard links. RocksDB moves the file by
// linking it and then deleting the old name, so a rename has the same result. RocksDB's own
// fallback is a copy, which needs twice the space and is not tried after EPERM. Any thread.
class LinkFallbackFileSystem : public rocksdb::FileSystemWrapper {
 public:
  explicit LinkFallbackFileSystem(const std::shared_ptr<rocksdb::FileSystem>& target)
      : FileSystemWrapper(target) {}

  const char* Name() const override { return "LinkFallbackFileSystem"; }

  rocksdb::IOStatus LinkFile(const std::string& from, const std::string& to,
                             const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = FileSystemWrapper::LinkFile(from, to, options, debug);
    if (status.ok() || !from.ends_with(kUnfinishedSuffix)) {
      return status;
    }
    return RenameFile(from, to, options, debug);
  }
};

}  // namespace kvorum
