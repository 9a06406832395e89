#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "absl/status/status.h"
#include "server/base/mutex.h"
#include "server/base/time.h"
#include "server/rpc/transport/callers.h"
#include "server/security/peer_chain.h"

namespace kvorum::rpc {

// Refuses and closes the connections of one listener whose certificate is expired, revoked or no
// longer trusted. Closing ends all calls of a connection, and makes a client that has a renewed
// certificate reconnect with it. gRPC cannot close a connection, so this class shuts down the
// socket. Owned by Security; thread-safe.
class TlsConnections {
 public:
  // `listener` names the listener in the log.
  TlsConnections(std::string_view listener, std::shared_ptr<const CertificateFolder> folder);

  // Records an accepted socket. Call it before a server gets the socket.
  void Add(int fd) EXCLUDES_LOCK(mutex_);
  // Checks a full or resumed handshake. Returns why it must fail, or an empty string.
  std::string Admit(std::string_view leaf_pem, std::string_view issuers_pem) EXCLUDES_LOCK(mutex_);
  // Returns OK if the call is in plaintext or its certificate is valid. Otherwise closes its
  // connection and returns UNACCEPTABLE_CERTIFICATE.
  absl::Status CheckCall(const Evidence& caller) EXCLUDES_LOCK(mutex_);
  // Closes the connections that have made a call and whose certificate is invalid at `now`.
  void CloseInvalid(tls::Time now) EXCLUDES_LOCK(mutex_);

  // Logs at most one line a second, and the same line once a minute, because refused clients retry.
  void Report(const std::string& line) EXCLUDES_LOCK(mutex_);

  PeerChains& peers() { return peers_; }
  int64_t refused_handshakes() const { return refused_handshakes_; }

 private:
  struct Connection {
    int fd = -1;
    ino_t inode = 0;  // distinguishes the socket from later ones with the same descriptor
    std::string source;
    // A call names only its source, which connections to different local addresses can share. Such
    // connections get each other's certificates, and are closed together.
    std::vector<std::shared_ptr<PeerChain>> peers;
  };

  void Close(const Connection& connection, const std::string& fault) EXCLUDES_LOCK(mutex_);

  const std::string listener_;
  PeerChains peers_;
  std::atomic<int64_t> refused_handshakes_ = 0;

  Mutex mutex_;
  // gRPC does not report closed sockets, so an entry stays until its descriptor is reused.
  std::unordered_map<int, Connection> by_fd_ GUARDED_BY(mutex_);
  std::unordered_multimap<std::string, int> by_source_ GUARDED_BY(mutex_);
  std::string last_report_ GUARDED_BY(mutex_);
  TimePoint reported_at_ GUARDED_BY(mutex_);
};

}  // namespace kvorum::rpc
