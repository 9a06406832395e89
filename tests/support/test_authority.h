#pragma once

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <memory>
#include <string>
#include <utility>

#include "client/common/tls/issue.h"

namespace kvorum::testing {

// A test CA that creates a folder under `directory` for each identity it issues. Not thread-safe.
class TestAuthority {
 public:
  explicit TestAuthority(std::string directory);

  // Returns the folder `name` after writing tls.crt, tls.key and ca.crt to it. The common name is
  // `name` and the host is loopback, unless `order` sets them. Another call renews the certificate.
  std::string Give(const std::string& name, tls::CertificateOrder order = {}) const;

  const tls::IssuedCertificate& authority() const { return authority_; }
  // Sets the CAs that identities issued from now on trust. The default is this CA.
  void Trust(std::string authorities_pem) { trusted_pem_ = std::move(authorities_pem); }

 private:
  const std::string directory_;
  const tls::IssuedCertificate authority_;
  std::string trusted_pem_;
};

// Returns credentials for a server that requires client certificates from the folder's CA.
std::shared_ptr<grpc::ServerCredentials> ServerCredentialsOf(const std::string& directory);
// Returns standard gRPC mutual TLS credentials with the certificate in `directory`.
std::shared_ptr<grpc::ChannelCredentials> ChannelCredentialsOf(const std::string& directory);

// Returns the default certificate folder for this process's calls, or an empty string for
// plaintext. It comes from KVORUM_TLS_DIRECTORY, which kvorumctl also reads.
std::string CallerDirectory();
std::shared_ptr<grpc::ChannelCredentials> CallerCredentials();

}  // namespace kvorum::testing
