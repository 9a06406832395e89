#pragma once

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <functional>
#include <memory>
#include <string>

#include "client/common/tls/identity.h"

namespace grpc::experimental {
class CertificateProviderInterface;
}

namespace kvorum::rpc {

// All of the server's gRPC credentials are created here, so that no other file uses gRPC's
// experimental credentials API.

std::shared_ptr<grpc::ServerCredentials> PlaintextServerCredentials();
std::shared_ptr<grpc::ChannelCredentials> PlaintextChannelCredentials();

// Credentials for mutual TLS, version 1.2 or later. A new connection uses the contents of `files`
// from at most a second ago. Owned by Security; thread-safe.
class TlsCredentials {
 public:
  explicit TlsCredentials(const tls::IdentityFiles& files);

  std::shared_ptr<grpc::ServerCredentials> ForServer() const;

  // Called in each handshake, on any thread. Returns why the trusted `certificate` (PEM) is not
  // acceptable for `host`, or an empty string.
  using ServerCheck =
      std::function<std::string(const std::string& host, const std::string& certificate)>;
  std::shared_ptr<grpc::ChannelCredentials> ForChannels(ServerCheck check) const;

 private:
  const std::shared_ptr<grpc::experimental::CertificateProviderInterface> provider_;
};

}  // namespace kvorum::rpc
