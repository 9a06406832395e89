#include "client/common/file/atomic_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

namespace kvorum {
namespace {

namespace fs = std::filesystem;

absl::Status ErrnoError(std::string_view action, const std::string& path) {
  return absl::InternalError(
      fmt::format("cannot {} {}: {}", action, path, std::generic_category().message(errno)));
}

absl::Status WrongType(const std::string& path, std::string_view type) {
  return absl::FailedPreconditionError(fmt::format("{} is {}. Name a regular file.", path, type));
}

std::string DirectoryOf(const fs::path& path) {
  return path.has_parent_path() ? path.parent_path().string() : ".";
}

// Follows symbolic links to a file that need not exist. Returns nullopt for a link in /proc, which
// stands for an open descriptor: its holder would not see a file that was renamed into place.
std::optional<fs::path> FollowLinks(fs::path path) {
  constexpr int kMaxLinks = 40;  // the kernel's limit
  for (int i = 0; i < kMaxLinks; ++i) {
    std::error_code not_a_link;
    const fs::path target = fs::read_symlink(path, not_a_link);
    if (not_a_link) {
      break;
    }
    struct statfs system{};
    if (::statfs(DirectoryOf(path).c_str(), &system) == 0 && system.f_type == PROC_SUPER_MAGIC) {
      return std::nullopt;
    }
    path = path.parent_path() / target;
  }
  return path;
}

absl::Status SyncDirectory(const std::string& directory) {
  const int fd = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  absl::Status status =
      fd < 0 || ::fsync(fd) != 0 ? ErrnoError("sync", directory) : absl::OkStatus();
  if (fd >= 0) {
    ::close(fd);
  }
  return status;
}

}  // namespace

absl::StatusOr<std::unique_ptr<AtomicFile>> AtomicFile::Open(const std::string& path,
                                                             const Options& options) {
  if (path.empty()) {
    return absl::InvalidArgumentError("the file name is empty");
  }
  // The kernel follows the links first, so it rejects loops and the links that
  // fs.protected_symlinks forbids.
  struct stat old{};
  const bool exists = ::stat(path.c_str(), &old) == 0;
  if (!exists && errno != ENOENT) {
    return ErrnoError("write", path);
  }
  if (S_ISDIR(old.st_mode)) {
    return WrongType(path, "a directory");
  }
  if (S_ISBLK(old.st_mode) || S_ISSOCK(old.st_mode)) {
    return WrongType(path, S_ISBLK(old.st_mode) ? "a block device" : "a socket");
  }
  const std::optional<fs::path> target =
      exists && !S_ISREG(old.st_mode) ? std::nullopt : FollowLinks(path);
  if (!target.has_value() && !options.allows_stream) {
    return WrongType(path, "a pipe, a device or a file descriptor");
  }
  std::unique_ptr<AtomicFile> file(new AtomicFile());
  file->path_ = target.value_or(path);
  if (absl::Status status = target.has_value() ? file->OpenPart(options.mode) : file->OpenStream();
      !status.ok()) {
    return status;
  }
  return file;
}

absl::Status AtomicFile::OpenStream() {
  fd_ = ::open(path_.c_str(), O_WRONLY | O_TRUNC | O_NOCTTY | O_CLOEXEC);
  return fd_ < 0 ? ErrnoError("write", path_) : absl::OkStatus();
}

absl::Status AtomicFile::OpenPart(mode_t mode) {
  part_ = path_ + ".part";
  struct stat named{};
  if (::lstat(part_.c_str(), &named) == 0 && !S_ISREG(named.st_mode)) {
    return absl::FailedPreconditionError(
        fmt::format("{} is needed as a temporary file. Remove it or use another name.", part_));
  }
  const int fd = ::open(part_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, mode);
  if (fd < 0) {
    return ErrnoError("write", part_);
  }
  // Another process may have committed the file between open and flock.
  struct stat opened{};
  if (::flock(fd, LOCK_EX | LOCK_NB) != 0 || ::fstat(fd, &opened) != 0 ||
      ::stat(part_.c_str(), &named) != 0 || opened.st_ino != named.st_ino) {
    ::close(fd);
    return absl::AbortedError(fmt::format("another process writes {}", part_));
  }
  fd_ = fd;
  // An interrupted run may have left the file with data and a wider mode.
  return ::fchmod(fd_, opened.st_mode & mode) != 0 ? ErrnoError("protect", part_) : Truncate();
}

AtomicFile::~AtomicFile() {
  if (fd_ < 0) {
    return;
  }
  if (!is_stream()) {
    ::unlink(part_.c_str());
  }
  ::close(fd_);
}

bool AtomicFile::is_terminal() const { return ::isatty(fd_) != 0; }

absl::Status AtomicFile::Write(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(fd_, bytes.data(), bytes.size());
    if (written < 0 && errno != EINTR) {
      return ErrnoError("write", is_stream() ? path_ : part_);
    }
    bytes.remove_prefix(written < 0 ? 0 : static_cast<size_t>(written));
  }
  return absl::OkStatus();
}

absl::Status AtomicFile::Truncate() {
  return ::ftruncate(fd_, 0) != 0 || ::lseek(fd_, 0, SEEK_SET) != 0 ? ErrnoError("truncate", part_)
                                                                    : absl::OkStatus();
}

absl::Status AtomicFile::Commit() {
  // Pipes and most devices cannot be synced, and report EINVAL.
  if (::fsync(fd_) != 0 && !(is_stream() && errno == EINVAL)) {
    return ErrnoError("sync", path_);
  }
  if (!is_stream() && ::rename(part_.c_str(), path_.c_str()) != 0) {
    return ErrnoError("replace", path_);
  }
  ::close(std::exchange(fd_, -1));
  return is_stream() ? absl::OkStatus() : SyncDirectory(DirectoryOf(path_));
}

absl::Status WriteAtomicFile(const std::string& path, std::string_view bytes,
                             const AtomicFile::Options& options) {
  const absl::StatusOr<std::unique_ptr<AtomicFile>> file = AtomicFile::Open(path, options);
  const absl::Status status = file.ok() ? (*file)->Write(bytes) : file.status();
  return status.ok() ? (*file)->Commit() : status;
}

}  // namespace kvorum
