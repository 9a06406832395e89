#include "storage/rocksdb/zeroed_wal_file_system.h"

#include <algorithm>
#include <cstdint>

#include "server/base/mutex.h"

namespace kvorum {
namespace {

// RocksDB appends to a log and never truncates it or writes at a position, unless it uses direct
// I/O, which it does not for logs.
class ZeroedWalFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using IODebugContext = rocksdb::IODebugContext;
  using IOOptions = rocksdb::IOOptions;
  using IOStatus = rocksdb::IOStatus;

  ZeroedWalFile(std::unique_ptr<rocksdb::FSWritableFile> file,
                ZeroedWalFileSystem::HasRoom has_room)
      : FSWritableFileOwnerWrapper(std::move(file)), has_room_(std::move(has_room)) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    MutexLock lock(mutex_);
    IOStatus status = target()->PositionedAppend(data, size_, options, debug);
    size_ += status.ok() ? data.size() : 0;
    return status;
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& /*verification*/,
                  IODebugContext* debug) override {
    return Append(data, options, debug);
  }

  IOStatus Sync(const IOOptions& options, IODebugContext* debug) override {
    IOStatus status = WriteZeros(options, debug);
    return status.ok() ? target()->Sync(options, debug) : status;
  }
  IOStatus Fsync(const IOOptions& options, IODebugContext* debug) override {
    IOStatus status = WriteZeros(options, debug);
    return status.ok() ? target()->Fsync(options, debug) : status;
  }

  uint64_t GetFileSize(const IOOptions& /*options*/, IODebugContext* /*debug*/) override {
    MutexLock lock(mutex_);
    return size_;
  }

  // The truncation needs no sync, because zeros after the last record are valid in every log.
  IOStatus Close(const IOOptions& options, IODebugContext* debug) override {
    IOStatus truncated = target()->Truncate(GetFileSize(options, debug), options, debug);
    IOStatus closed = target()->Close(options, debug);
    return truncated.ok() ? closed : truncated;
  }

 private:
  static constexpr uint64_t kPageBytes = 4096;

  // Writes the next step of zeros if a small write has reached the end of the previous step.
  IOStatus WriteZeros(const IOOptions& options, IODebugContext* debug) EXCLUDES_LOCK(mutex_) {
    MutexLock lock(mutex_);
    const uint64_t written = size_ - std::exchange(synced_size_, size_);
    if (written == 0 || written > kWalSmallWriteBytes || size_ < step_end_) {
      return IOStatus::OK();
    }
    size_t block_bytes = 0;
    size_t blocks = 0;
    target()->GetPreallocationStatus(&block_bytes, &blocks);
    step_end_ = std::min<uint64_t>(size_ + kWalZeroStepBytes, block_bytes * blocks);
    step_end_ -= step_end_ % kPageBytes;
    if (step_end_ <= size_ || !has_room_(static_cast<int64_t>(step_end_ - size_))) {
      return IOStatus::OK();
    }
    return target()->PositionedAppend(std::string(step_end_ - size_, '\0'), size_, options, debug);
  }

  const ZeroedWalFileSystem::HasRoom has_room_;
  Mutex mutex_;
  uint64_t size_ GUARDED_BY(mutex_) = 0;  // without the zeros
  uint64_t synced_size_ GUARDED_BY(mutex_) = 0;
  uint64_t step_end_ GUARDED_BY(mutex_) = 0;
};

}  // namespace

rocksdb::IOStatus ZeroedWalFileSystem::NewWritableFile(
    const std::string& path, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSWritableFile>* result, rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus status = FileSystemWrapper::NewWritableFile(path, options, result, debug);
  if (status.ok() && path.ends_with(".log")) {
    *result = std::make_unique<ZeroedWalFile>(std::move(*result), has_room_);
  }
  return status;
}

}  // namespace kvorum
