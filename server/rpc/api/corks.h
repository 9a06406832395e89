#pragma once

#include <string>
#include <unordered_map>

#include "server/base/mutex.h"

namespace kvorum::rpc {

enum class Socket : int {};
inline constexpr Socket kNoSocket{-1};

// Maps a call's peer to its socket, which gRPC does not expose. gRPC does not report closed sockets
// either, so an entry is dropped when its descriptor is reused. Owned by Daemon; thread-safe.
class ClientSockets {
 public:
  void Add(Socket socket) EXCLUDES_LOCK(mutex_);
  // Returns the socket of `peer`, as named by a call's context, or kNoSocket if it is unknown.
  Socket Find(const std::string& peer) const EXCLUDES_LOCK(mutex_);

 private:
  mutable Mutex mutex_;
  std::unordered_map<std::string, Socket> by_peer_ GUARDED_BY(mutex_);
  std::unordered_map<Socket, std::string> peers_ GUARDED_BY(mutex_);
};

// Uses TCP_CORK to combine the messages that one loop turn writes to a connection. gRPC sends each
// message separately, and a packet costs both ends more than its message. The first message is sent
// at once, so a connection with one call is not delayed.
//
// If a socket is closed and its descriptor reused, the new socket's packets wait until the turn
// ends, but no data is changed or lost. Used by one loop only.
class Corks {
 public:
  // Limits the held writes, so that the peer can read while the turn continues.
  static constexpr int kMaxHeldWrites = 32;

  void BeforeWrite(Socket socket);
  // Sends all held data. Call it at the end of the turn.
  void Pull();

 private:
  std::unordered_map<Socket, int> writes_;  // in this turn
};

}  // namespace kvorum::rpc
