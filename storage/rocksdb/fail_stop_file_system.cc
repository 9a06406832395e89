#include "storage/rocksdb/fail_stop_file_system.h"

#include <fmt/format.h>

#include <string_view>
#include <utility>

#include "storage/rocksdb/status_convert.h"

namespace kvorum {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using rocksdb::Slice;

// Returns true for write-ahead logs and the files that list the database's files. A failed table is
// written again, and the options files are only informational.
bool IsDependedOn(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  return name.ends_with(".log") || name.starts_with("MANIFEST") || name.ends_with(".dbtmp");
}

class FailStopFile : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  FailStopFile(std::unique_ptr<rocksdb::FSWritableFile> file, std::string path,
               const FailStopFileSystem::OnFailure& on_failure,
               const FailStopFileSystem::MakeRoom& make_room)
      : FSWritableFileOwnerWrapper(std::move(file)),
        path_(std::move(path)),
        on_failure_(on_failure),
        make_room_(make_room) {}

  void PrepareWrite(size_t offset, size_t size, const IOOptions& options,
                    IODebugContext* debug) override {
    if (offset == 0) {
      make_room_();
    }
    FSWritableFileOwnerWrapper::PrepareWrite(offset, size, options, debug);
  }
  IOStatus Append(const Slice& data, const IOOptions& options, IODebugContext* debug) override {
    return Checked(FSWritableFileOwnerWrapper::Append(data, options, debug));
  }
  IOStatus Append(const Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* debug) override {
    return Checked(FSWritableFileOwnerWrapper::Append(data, options, verification, debug));
  }
  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    return Checked(FSWritableFileOwnerWrapper::Sync(options, debug));
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    return Checked(FSWritableFileOwnerWrapper::Fsync(options, debug));
  }

 private:
  IOStatus Checked(IOStatus status) const {
    if (!status.ok()) {
      on_failure_(FromRocksDb(status, fmt::format("write {}", path_)));
    }
    return status;
  }

  const std::string path_;
  const FailStopFileSystem::OnFailure on_failure_;
  const FailStopFileSystem::MakeRoom make_room_;
};

}  // namespace

IOStatus FailStopFileSystem::NewWritableFile(const std::string& path,
                                             const rocksdb::FileOptions& options,
                                             std::unique_ptr<rocksdb::FSWritableFile>* result,
                                             IODebugContext* debug) {
  make_room_();
  IOStatus status = FileSystemWrapper::NewWritableFile(path, options, result, debug);
  if (status.ok() && IsDependedOn(path)) {
    *result = std::make_unique<FailStopFile>(std::move(*result), path, on_failure_, make_room_);
  }
  return status;
}

}  // namespace kvorum
