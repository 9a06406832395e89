#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/base/mutex.h"
#include "server/net/http/shared_loop.h"
#include "server/net/tls_context.h"
#include "server/rpc/peer/raft_service.h"
#include "server/rpc/transport/security.h"

namespace kvorum::rpc {

// Serves RaftService on the connections that announce a controller. They share no thread with
// clients, and the node's turn writes the responses itself. The references must outlive the node
// loop. Thread-safe.
class PeerServer {
 public:
  // `listener` selects the certificates.
  PeerServer(http::SharedLoop& loop, const std::vector<RaftService::Method>& methods,
             std::shared_ptr<Security> security, ListenerKind listener);
  ~PeerServer();
  PeerServer(const PeerServer&) = delete;
  PeerServer& operator=(const PeerServer&) = delete;

  // Takes ownership of an accepted connection. REQUIRES: Shutdown was not called.
  void Adopt(int fd, bool is_tls);
  // Refuses new calls, waits for the open ones until `deadline`, and closes all connections.
  // Idempotent.
  void Shutdown(std::chrono::system_clock::time_point deadline);

 private:
  class Connection;

  absl::StatusOr<std::unique_ptr<http::Session>> OnReady(Connection& connection, http::Link& link,
                                                         const SSL* tls);

  http::SharedLoop& loop_;
  const std::vector<RaftService::Method>& methods_;
  const std::shared_ptr<Security> security_;
  const ListenerKind listener_;

  // The loop's lock guards these.
  net::TlsContext tls_;
  std::map<http::Link*, http::Session*> links_;  // the session is null during the handshake
  CondVar link_closed_;
};

}  // namespace kvorum::rpc
