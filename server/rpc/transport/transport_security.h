#pragma once

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <functional>
#include <memory>
#include <string>

#include "client/common/tls/identity.h"
#include "server/config/security_settings.h"

namespace grpc::experimental {
class CertificateProviderInterface;
}

namespace kvorum::rpc {

// All of the server's gRPC credentials are created here, so that no other file uses gRPC's
// experimental credentials API.

std::shared_ptr<grpc::ServerCredentials> PlaintextServerCredentials();
std::shared_ptr<grpc::ChannelCredentials> PlaintextChannelCredentials();

// Credentials for TLS, version 1.2 or later. A new connection uses the contents of `files`
// from at most a second ago. Owned by Security; thread-safe.
class TlsCredentials {
 public:
  // If `uses_openssl_rules` is false, only the PeerCheck verifies a peer's chain.
  explicit TlsCredentials(const tls::IdentityFiles& files, bool uses_openssl_rules = true);

  // The other end of a handshake that OpenSSL has accepted.
  struct Peer {
    std::string host;         // the name that a client connected to; empty on a server
    std::string leaf_pem;     // empty if a client sent no certificate
    std::string issuers_pem;  // may repeat the leaf; empty in a resumed session
  };
  // Called in each handshake, on any thread. Returns why the peer is refused, or an empty string.
  using PeerCheck = std::function<std::string(const Peer&)>;

  std::shared_ptr<grpc::ServerCredentials> ForServer(PeerCheck check,
                                                     ClientCertificates clients) const;
  std::shared_ptr<grpc::ChannelCredentials> ForChannels(PeerCheck check) const;

 private:
  const std::shared_ptr<grpc::experimental::CertificateProviderInterface> provider_;
  const bool uses_openssl_rules_;
};

}  // namespace kvorum::rpc
