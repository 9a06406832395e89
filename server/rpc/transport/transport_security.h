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

// All credentials of the server are made here, and nowhere else is named what gRPC calls
// experimental of them.

std::shared_ptr<grpc::ServerCredentials> PlaintextServerCredentials();
std::shared_ptr<grpc::ChannelCredentials> PlaintextChannelCredentials();

// TLS, 1.2 at least, in which both sides show a certificate that the other one trusts. Each new
// connection uses what `files` hold by then, a second ago at most. Owned by Security; any thread.
class TlsCredentials {
 public:
  explicit TlsCredentials(const tls::IdentityFiles& files);

  std::shared_ptr<grpc::ServerCredentials> ForServer() const;

  // Asked in each handshake: why the owner of `certificate` (PEM), which is trusted, is not who is
  // wanted at `host`; empty: it is. Any thread.
  using ServerCheck =
      std::function<std::string(const std::string& host, const std::string& certificate)>;
  std::shared_ptr<grpc::ChannelCredentials> ForChannels(ServerCheck check) const;

 private:
  const std::shared_ptr<grpc::experimental::CertificateProviderInterface> provider_;
};

}  // namespace kvorum::rpc
