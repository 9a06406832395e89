#include "server/rpc/cluster/port_owner.h"

#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>

namespace kvorum::rpc {
namespace {

// Sends version 0 of ApiVersions, which needs no login. Only KRaft offers BeginQuorumEpoch.
PortOwner AskForApis(int fd) {
  constexpr auto kRequest = std::to_array<uint8_t>({0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 0, 0, 0});
  constexpr uint8_t kBeginQuorumEpoch = 53;
  std::array<uint8_t, 14> head{};  // the size, the correlation id, the error and the count
  ::send(fd, kRequest.data(), kRequest.size(), MSG_NOSIGNAL);
  if (const ssize_t count = ::recv(fd, head.data(), head.size(), MSG_WAITALL);
      count != std::ssize(head)) {
    // A waiting controller closes the connection.
    return count == 0 || (count < 0 && errno == ECONNRESET) ? PortOwner::kOther : PortOwner::kNone;
  }
  PortOwner owner = PortOwner::kOther;
  for (int i = 0; i < head.back(); ++i) {
    std::array<uint8_t, 6> api{};  // the key and two versions
    if (::recv(fd, api.data(), api.size(), MSG_WAITALL) != std::ssize(api)) {
      return PortOwner::kNone;
    }
    owner = api[1] == kBeginQuorumEpoch ? PortOwner::kKraft : owner;
  }
  return owner;
}

}  // namespace

PortOwner FindPortOwner(const SocketAddress& address, bool uses_tls) {
  const int fd = ::socket(address.storage.ss_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) {
    return PortOwner::kNone;
  }
  const timeval limit{.tv_sec = 2, .tv_usec = 0};
  ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
  ::setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit));
  PortOwner owner = PortOwner::kNone;
  if (::connect(fd, address.get(), address.size) == 0) {
    owner = uses_tls ? PortOwner::kOther : AskForApis(fd);
  }
  ::close(fd);
  return owner;
}

}  // namespace kvorum::rpc
