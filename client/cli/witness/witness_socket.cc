#include "client/cli/witness/witness_socket.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <charconv>
#include <limits>
#include <string_view>
#include <system_error>

#include "client/router.h"

namespace kvorum::client::cli {
namespace {

constexpr size_t kMaxWitnessLineBytes = 64;

// Removes a decimal number and the character `end` from the front of `text`.
template <typename Number>
bool ConsumeNumber(std::string_view& text, char end, Number& number) {
  const auto [next, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  text.remove_prefix(static_cast<size_t>(next - text.data()));
  if (error != std::errc() || number < 0 || !text.starts_with(end)) {
    return false;
  }
  text.remove_prefix(1);
  return true;
}

std::optional<WitnessedLease> ParseWitnessLine(std::string_view line) {
  WitnessedLease parsed;
  int32_t lease_ms = 0;
  if (!ConsumeNumber(line, ' ', parsed.id) || !ConsumeNumber(line, ' ', parsed.epoch) ||
      !ConsumeNumber(line, '\n', lease_ms) || lease_ms == 0) {
    return std::nullopt;
  }
  parsed.lease = std::chrono::milliseconds(lease_ms);
  return parsed;
}

int OpenUnixSocket() { return ::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); }

// Returns why the file cannot be replaced, or an empty string.
std::string RemoveStaleSocket(const sockaddr_un& address) {
  struct stat file{};
  if (::lstat(address.sun_path, &file) != 0) {
    return "";  // bind() reports any error but a missing file
  }
  if (!S_ISSOCK(file.st_mode)) {
    return "the file exists and is not a socket; remove it, or use another path";
  }
  const int probe = OpenUnixSocket();
  const int error =
      ::connect(probe, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) == 0 ? 0
                                                                                          : errno;
  ::close(probe);
  if (error == 0 || error == EAGAIN) {
    return "another process is using the socket; stop it, or use another path";
  }
  if (error != ECONNREFUSED) {
    return std::generic_category().message(error);
  }
  return ::unlink(address.sun_path) == 0 ? "" : std::generic_category().message(errno);
}

}  // namespace

int64_t FingerprintOfCluster(std::string_view cluster_id) {
  return PartitionFor(cluster_id, std::numeric_limits<int32_t>::max());
}

WitnessSocket::~WitnessSocket() {
  if (struct stat file{}; ::lstat(path_.c_str(), &file) == 0 && file.st_ino == inode_) {
    ::unlink(path_.c_str());
  }
  if (listener_ >= 0) {
    ::close(listener_);
  }
  for (const auto& [fd, peer] : peers_) {
    ::close(fd);
  }
}

std::string WitnessSocket::Listen(const std::string& path, mode_t mode) {
  sockaddr_un address{.sun_family = AF_UNIX};
  if (path.empty() || path.size() >= sizeof(address.sun_path)) {
    return fmt::format("use a path of 1 to {} bytes", sizeof(address.sun_path) - 1);
  }
  path.copy(address.sun_path, path.size());
  if (std::string problem = RemoveStaleSocket(address); !problem.empty()) {
    return problem;
  }
  // Connections are refused until listen(), so none precedes the permissions.
  struct stat file{};
  listener_ = OpenUnixSocket();
  if (listener_ < 0 ||
      ::bind(listener_, reinterpret_cast<sockaddr*>(&address), sizeof(address)) != 0 ||
      ::chmod(path.c_str(), mode) != 0 || ::lstat(path.c_str(), &file) != 0 ||
      ::listen(listener_, SOMAXCONN) != 0) {
    return std::generic_category().message(errno);
  }
  path_ = path;
  inode_ = file.st_ino;
  return "";
}

std::vector<WitnessedLease> WitnessSocket::Poll(std::chrono::milliseconds timeout) {
  std::vector<pollfd> polled;
  for (const auto& [fd, peer] : peers_) {
    polled.push_back({.fd = fd, .events = peer.is_half_closed ? int16_t{0} : int16_t{POLLIN}});
  }
  if (!std::exchange(is_accept_paused_, false)) {
    polled.push_back({.fd = listener_, .events = POLLIN});
  }
  ::poll(polled.data(), polled.size(), static_cast<int>(timeout.count()));
  std::vector<WitnessedLease> ended;
  for (const pollfd& event : polled) {
    if (event.revents == 0) {
      continue;
    }
    if (event.fd == listener_) {
      Accept();
    } else if (Peer& peer = peers_.at(event.fd);
               !Read(event.fd, (event.revents & POLLHUP) != 0, peer)) {
      if (peer.lease.has_value()) {
        ended.push_back(*peer.lease);
      }
      peers_.erase(event.fd);
      ::close(event.fd);
    }
  }
  return ended;
}

std::vector<WitnessedLease> WitnessSocket::Connected() const {
  std::vector<WitnessedLease> leases;
  for (const auto& [fd, peer] : peers_) {
    if (peer.lease.has_value()) {
      leases.push_back(*peer.lease);
    }
  }
  return leases;
}

void WitnessSocket::Accept() {
  const int fd = ::accept4(listener_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (fd >= 0) {
    peers_.try_emplace(fd);
  }
  // Without a free descriptor, the listener would end each wait at once.
  is_accept_paused_ = fd < 0;
}

bool WitnessSocket::Read(int fd, bool has_hung_up, Peer& peer) {
  std::array<char, 4096> buffer{};
  const ssize_t count = ::recv(fd, buffer.data(), buffer.size(), 0);
  if (count == 0) {
    peer.is_half_closed = true;  // after shutdown(SHUT_WR), the process is still alive
    return !has_hung_up;
  }
  if (count < 0) {
    const int error = errno;
    if (error != ECONNRESET && error != EAGAIN && error != EINTR) {
      on_warning_("closed a connection after an error: " + std::generic_category().message(error));
      peer.lease.reset();
    }
    return error == EAGAIN || error == EINTR;
  }
  for (const char byte : std::string_view(buffer.data(), static_cast<size_t>(count))) {
    peer.partial_line += byte;
    if (byte != '\n' && peer.partial_line.size() < kMaxWitnessLineBytes) {
      continue;
    }
    peer.lease = ParseWitnessLine(std::exchange(peer.partial_line, {}));
    if (!peer.lease.has_value()) {
      on_warning_("closed a connection whose line is not 'ID EPOCH LEASE_MS'");
      return false;
    }
    if (peer.lease->lease == std::chrono::milliseconds(1)) {
      peer.cluster = std::exchange(peer.lease, std::nullopt)->epoch;
    } else {
      peer.lease->cluster = peer.cluster;
    }
  }
  return true;
}

}  // namespace kvorum::client::cli
