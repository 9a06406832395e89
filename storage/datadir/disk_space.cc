#include "storage/datadir/disk_space.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <fstream>

#include "storage/datadir/small_file.h"

namespace kvorum {
namespace {

// Space is reserved only if this fraction of the disk, or this many bytes, is free.
constexpr int64_t kPlentyShare = 3;
constexpr int64_t kPlentyBytes = int64_t{1} << 30;

// Returns false for the root of a user namespace that is another user outside of it.
bool IsRoot() {
  static const bool is_mapped_to_root = [] {
    int64_t inside = 0;
    int64_t outside = 0;
    std::ifstream("/proc/self/uid_map") >> inside >> outside;
    return inside == 0 && outside == 0;
  }();
  return ::geteuid() == 0 && is_mapped_to_root;
}

}  // namespace

absl::StatusOr<DiskSpace> MeasureDisk(const std::string& directory) {
  struct statfs info{};
  if (::statfs(directory.c_str(), &info) != 0) {
    return ErrnoStatus("measure the disk of", directory);
  }
  const auto block = static_cast<int64_t>(info.f_frsize);
  // ext4 reserves the difference between the two figures for root. Other file systems, such as
  // btrfs, keep it for their own metadata.
  const bool may_use_reserve = info.f_type == EXT4_SUPER_MAGIC && IsRoot();
  const auto free_blocks = may_use_reserve ? info.f_bfree : info.f_bavail;
  return DiskSpace{.size_bytes = static_cast<int64_t>(info.f_blocks) * block,
                   .free_bytes = static_cast<int64_t>(free_blocks) * block};
}

bool IsPlenty(const DiskSpace& space) {
  return space.free_bytes > kPlentyBytes || space.free_bytes > space.size_bytes / kPlentyShare;
}

Ballast::Ballast(const std::string& data_dir, int64_t size_bytes)
    : path_(data_dir + "/ballast"), size_bytes_(size_bytes) {}

bool Ballast::Adjust(const DiskSpace& space) {
  if (space.free_bytes < space.needed_bytes) {
    return Release();
  }
  return IsPlenty(space) && Take();
}

bool Ballast::Release() { return ::unlink(path_.c_str()) == 0; }

bool Ballast::Take() {
  const int fd = ::open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) {
    return false;  // the file already exists or cannot be created
  }
  const bool is_taken = ::posix_fallocate(fd, 0, size_bytes_) == 0;
  ::close(fd);
  return is_taken || !Release();
}

}  // namespace kvorum
