#pragma once

#include <grpcpp/security/credentials.h>
#include <grpcpp/security/server_credentials.h>

#include <memory>
#include <string>
#include <utility>

#include "client/common/tls/issue.h"

namespace kvorum::testing {

// A CA of a test, and a folder below `directory` for each identity that it gives out. One thread.
class TestAuthority {
 public:
  explicit TestAuthority(std::string directory);

  // The folder `name` with tls.crt, tls.key and ca.crt, for the common name `name` unless `order`
  // has another, and for loopback unless it names hosts. Given once more, it is renewed.
  std::string Give(const std::string& name, tls::CertificateOrder order = {}) const;

  const tls::IssuedCertificate& authority() const { return authority_; }
  // Whom the identities trust that it gives from now on; by default itself.
  void Trust(std::string authorities_pem) { trusted_pem_ = std::move(authorities_pem); }

 private:
  const std::string directory_;
  const tls::IssuedCertificate authority_;
  std::string trusted_pem_;
};

// Of a server that wants its clients to have certificates of the folder's CA.
std::shared_ptr<grpc::ServerCredentials> ServerCredentialsOf(const std::string& directory);
// Of a caller with the certificate of `directory`, by gRPC's ordinary mutual TLS.
std::shared_ptr<grpc::ChannelCredentials> ChannelCredentialsOf(const std::string& directory);

// What this process calls with unless a test says otherwise: the folder that kvorumctl takes, too
// (KVORUM_TLS_DIRECTORY); empty: plaintext.
std::string CallerDirectory();
std::shared_ptr<grpc::ChannelCredentials> CallerCredentials();

}  // namespace kvorum::testing
