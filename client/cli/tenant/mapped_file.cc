#include "client/cli/tenant/mapped_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <system_error>
#include <utility>

namespace kvorum::client::cli {

Reading<std::unique_ptr<MappedFile>> MappedFile::Open(const std::string& path) {
  const auto unreadable = [&path] {
    return fmt::format("cannot read {}: {}", path, std::generic_category().message(errno));
  };
  std::unique_ptr<MappedFile> file(new MappedFile());
  // Without O_NONBLOCK, a named pipe would block until it has a writer.
  file->fd_ = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  struct stat status{};
  if (file->fd_ < 0 || ::fstat(file->fd_, &status) != 0) {
    return {std::nullopt, unreadable()};
  }
  if (!S_ISREG(status.st_mode)) {
    return {std::nullopt, path +
                              " is not a regular file. Give a saved snapshot, or the file "
                              "member/snap/db of a stopped member"};
  }
  if (::flock(file->fd_, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return {std::nullopt, path +
                              " is in use. Stop that etcd member, or save a snapshot with "
                              "`etcdctl snapshot save FILE`"};
  }
  if (const auto size = static_cast<size_t>(status.st_size); size > 0) {
    void* address = ::mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file->fd_, 0);
    if (address == MAP_FAILED) {
      return {std::nullopt, unreadable()};
    }
    file->address_ = address;
    file->size_ = size;
  }
  return {std::move(file), ""};
}

MappedFile::~MappedFile() {
  if (address_ != nullptr) {
    ::munmap(address_, size_);
  }
  if (fd_ >= 0) {
    ::close(fd_);
  }
}

}  // namespace kvorum::client::cli
