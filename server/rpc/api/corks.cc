#include "server/rpc/api/corks.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <utility>

#include "server/rpc/transport/callers.h"

namespace kvorum::rpc {
namespace {

void SetCork(Socket socket, bool is_on) {
  const int value = is_on ? 1 : 0;
  // This fails only if the socket is no longer a connection.
  ::setsockopt(static_cast<int>(socket), IPPROTO_TCP, TCP_CORK, &value, sizeof(value));
}

}  // namespace

void ClientSockets::Add(Socket socket) {
  const std::string peer = PeerUriOf(static_cast<int>(socket));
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
