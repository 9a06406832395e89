#pragma once

#include <string>
#include <unordered_map>

#include "server/base/mutex.h"

namespace kvorum::rpc {

enum class Socket : int {};
inline constexpr Socket kNoSocket{-1};

// Finds the socket of a call, which gRPC does not tell. Nor does it tell when one is closed: it is
// forgotten when a new connection has its number. Owned by StreamServiceImpl; any thread.
class ClientSockets {
 public:
  void Add(Socket socket) EXCLUDES_LOCK(mutex_);
  // `peer`: as a call's context has it. kNoSocket if none was accepted from there.
  Socket Find(const std::string& peer) const EXCLUDES_LOCK(mutex_);

 private:
  mutable Mutex mutex_;
  std::unordered_map<std::string, Socket> by_peer_ GUARDED_BY(mutex_);
  std::unordered_map<Socket, std::string> peers_ GUARDED_BY(mutex_);
};

// Lets the messages that one turn of a loop writes to one connection share packets (TCP_CORK). gRPC
// sends each by itself, and a packet costs both ends more than the message in it. The first one
// leaves at once, so a connection with one call pays nothing.
//
// A socket may be closed meanwhile, and its number be another's. That one's packets wait for the
// end of the turn then; no byte is changed or lost. One loop only.
class Corks {
 public:
  // So many wait at most, so that the other end reads while the turn goes on.
  static constexpr int kMaxHeldWrites = 32;

  void BeforeWrite(Socket socket);
  // Sends what is held. At the end of the turn.
  void Pull();

 private:
  std::unordered_map<Socket, int> writes_;  // in this turn
};

}  // namespace kvorum::rpc
