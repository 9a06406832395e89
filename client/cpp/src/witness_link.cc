#include "client/cpp/src/witness_link.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <limits>
#include <system_error>
#include <utility>

#include "client/router.h"
#include "client/shown_text.h"

namespace kvorum::client {
namespace {

bool HasPeerClosed(int fd) {
  char byte = 0;
  const ssize_t count = ::recv(fd, &byte, 1, 0);
  return count == 0 || (count < 0 && errno == ECONNRESET);
}

}  // namespace

WitnessLink::WitnessLink(std::string path, OnWarning on_warning)
    : path_(std::move(path)), on_warning_(std::move(on_warning)) {}

bool WitnessLink::IsValidPath(const std::string& path) {
  return path.size() < sizeof(sockaddr_un::sun_path) && path.find('\0') == std::string::npos;
}

void WitnessLink::Announce(const std::string& cluster_id, int32_t id, int64_t epoch,
                           std::chrono::milliseconds lease) {
  const int32_t cluster = PartitionFor(cluster_id, std::numeric_limits<int32_t>::max());
  {
    const std::scoped_lock lock(mutex_);
    const std::string line = fmt::format("0 {} 1\n{} {} {}\n", cluster, id, epoch, lease.count());
    if (std::exchange(line_, line) != line && fd_ >= 0) {
      unsent_ += line;
    }
  }
  Maintain();
}

void WitnessLink::Maintain() {
  std::unique_lock lock(mutex_);
  if (path_.empty() || is_closed_) {
    return;
  }
  if (fd_ >= 0 && HasPeerClosed(fd_)) {
    Disconnect();
  }
  if (const auto now = std::chrono::steady_clock::now(); fd_ < 0 && now >= next_attempt_) {
    next_attempt_ = now + std::chrono::seconds(1);
    const int error = Connect();
    if (!std::exchange(has_warned_, error != 0) && error != 0 && on_warning_) {
      lock.unlock();
      on_warning_(Format("cannot reach the witness at {}: {}; a crash now waits for the lease",
                         path_, std::generic_category().message(error)));
      return;
    }
  }
  Flush();
}

void WitnessLink::Close() {
  const std::scoped_lock lock(mutex_);
  is_closed_ = true;
  Disconnect();
}

int WitnessLink::Connect() {
  sockaddr_un address{.sun_family = AF_UNIX};
  path_.copy(address.sun_path, sizeof(address.sun_path) - 1);
  fd_ = ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd_ < 0 || ::connect(fd_, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0) {
    const int error = errno;
    Disconnect();
    return error;
  }
  unsent_ = line_;
  return 0;
}

// A failed write never closes the socket, because the witness may still be reading it.
void WitnessLink::Flush() {
  if (fd_ >= 0 && !unsent_.empty()) {
    const ssize_t count = ::send(fd_, unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
    unsent_.erase(0, count > 0 ? static_cast<size_t>(count) : 0);
  }
}

// It never calls shutdown(), with which a forked child would end the lease of its parent.
void WitnessLink::Disconnect() {
  if (fd_ >= 0) {
    ::close(std::exchange(fd_, -1));
  }
}

}  // namespace kvorum::client
