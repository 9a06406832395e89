#include "server/rpc/api/corks.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <string_view>
#include <utility>

namespace kvorum::rpc {
namespace {

// Returns the peer in gRPC's format ("ipv4:10.0.0.1:4711" or "ipv6:%5B::1%5D:4711"), or an empty
// string if it has disconnected.
std::string PeerUriOf(Socket socket) {
  sockaddr_storage storage{};
  auto* address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t size = sizeof(storage);
  char text[NI_MAXHOST];
  char port[NI_MAXSERV];
  if (::getpeername(static_cast<int>(socket), address, &size) != 0 ||
      ::getnameinfo(address, size, text, sizeof(text), port, sizeof(port),
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return "";
  }
  const std::string_view host = text;
  // On a listener for both families an IPv4 address is "::ffff:10.0.0.1".
  return host.find('.') == std::string_view::npos
             ? fmt::format("ipv6:%5B{}%5D:{}", host, port)
             : fmt::format("ipv4:{}:{}", host.substr(host.rfind(':') + 1), port);
}

void SetCork(Socket socket, bool is_on) {
  const int value = is_on ? 1 : 0;
  // This fails only if the socket is no longer a connection.
  ::setsockopt(static_cast<int>(socket), IPPROTO_TCP, TCP_CORK, &value, sizeof(value));
}

}  // namespace

void ClientSockets::Add(Socket socket) {
  const std::string peer = PeerUriOf(socket);
  MutexLock lock(mutex_);
  const auto before = by_peer_.find(std::exchange(peers_[socket], peer));
  if (before != by_peer_.end() && before->second == socket) {
    by_peer_.erase(before);
  }
  by_peer_[peer] = socket;
}

Socket ClientSockets::Find(const std::string& peer) const {
  MutexLock lock(mutex_);
  const auto found = by_peer_.find(peer);
  return found == by_peer_.end() ? kNoSocket : found->second;
}

void Corks::BeforeWrite(Socket socket) {
  if (socket == kNoSocket) {
    return;
  }
  const int before = writes_[socket]++;
  if (before % kMaxHeldWrites != 1) {
    return;
  }
  if (before > 1) {
    SetCork(socket, false);
  }
  SetCork(socket, true);
}

void Corks::Pull() {
  for (const auto& [socket, count] : std::exchange(writes_, {})) {
    if (count > 1) {
      SetCork(socket, false);
    }
  }
}

}  // namespace kvorum::rpc
