#pragma once

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string>

#include "server/base/check.h"

namespace kvorum::testing {

// An in-memory file system of a few megabytes that a test can fill. It requires root, is not
// thread-safe, and is unmounted when destroyed.
class SmallDisk {
 public:
  // Creates `path` and mounts the file system there.
  SmallDisk(std::string path, int megabytes) : path_(std::move(path)) {
    std::filesystem::create_directories(path_);
    const std::string size = "mode=0700,size=" + std::to_string(megabytes) + "m";
    KVORUM_CHECK(::mount("tmpfs", path_.c_str(), "tmpfs", 0, size.c_str()) == 0, "mount {}: {}",
                 path_, std::strerror(errno));
  }
  ~SmallDisk() { ::umount2(path_.c_str(), MNT_DETACH); }
  SmallDisk(const SmallDisk&) = delete;
  SmallDisk& operator=(const SmallDisk&) = delete;

  const std::string& path() const { return path_; }

  int64_t free_bytes() const {
    struct statvfs info{};
    ::statvfs(path_.c_str(), &info);
    return static_cast<int64_t>(info.f_bavail * info.f_frsize);
  }

  // Grows a filler file until only `left_bytes` are free.
  void Fill(int64_t left_bytes = 0) {
    const int fd = ::open(filler().c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    const std::string page(4096, 'x');
    while (free_bytes() > left_bytes && ::write(fd, page.data(), page.size()) > 0) {
    }
    ::close(fd);
  }
  void Clear() { std::filesystem::remove(filler()); }

 private:
  std::string filler() const { return path_ + "/filler"; }

  const std::string path_;
};

// Returns the reason why SmallDisk is unavailable, or nullopt if it works. After a successful call,
// this process's mounts are private and disappear when it exits.
inline std::optional<std::string> WhyNoSmallDisks() {
  if (::geteuid() != 0) {
    return "only root may mount file systems";
  }
  if (::unshare(CLONE_NEWNS) != 0 ||
      ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0) {
    return std::string("no mount namespace of its own: ") + std::strerror(errno);
  }
  return std::nullopt;
}

}  // namespace kvorum::testing
