#include "tests/support/test_authority.h"

#include <cstdlib>
#include <utility>

#include "client/common/tls/identity.h"
#include "server/base/check.h"

namespace kvorum::testing {
namespace {

tls::IssuedCertificate MustIssue(const tls::CertificateOrder& order,
                                 const tls::IssuedCertificate* issuer) {
  Reading<tls::IssuedCertificate> issued = tls::Issue(order, issuer);
  KVORUM_CHECK(issued.value.has_value(), "{}", issued.why);
  return *std::move(issued.value);
}

tls::Identity MustRead(const std::string& directory) {
  Reading<tls::Identity> identity = tls::ReadIdentity(tls::FilesIn(directory));
  KVORUM_CHECK(identity.value.has_value(), "{}", identity.why);
  return *std::move(identity.value);
}

}  // namespace

TestAuthority::TestAuthority(std::string directory)
    : directory_(std::move(directory)),
      authority_(MustIssue({.common_names = {"a test's CA"}, .is_authority = true}, nullptr)),
      trusted_pem_(authority_.certificate_pem) {}

std::string TestAuthority::Give(const std::string& name, tls::CertificateOrder order) const {
  if (order.common_names.empty()) {
    order.common_names = {name};
  }
  if (order.dns_names.empty() && order.addresses.empty()) {
    order.dns_names = {"localhost"};
    order.addresses = {"127.0.0.1"};
  }
  const std::string folder = directory_ + "/" + name;
  const std::string fault = tls::SaveIdentity(folder, MustIssue(order, &authority_), trusted_pem_);
  KVORUM_CHECK(fault.empty(), "{}", fault);
  return folder;
}

std::shared_ptr<grpc::ServerCredentials> ServerCredentialsOf(const std::string& directory) {
  const tls::Identity identity = MustRead(directory);
  grpc::SslServerCredentialsOptions options(
      GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY);
  options.pem_root_certs = identity.authorities_pem;
  options.pem_key_cert_pairs.push_back({identity.key_pem, identity.certificate_pem});
  return grpc::SslServerCredentials(options);
}

std::shared_ptr<grpc::ChannelCredentials> ChannelCredentialsOf(const std::string& directory) {
  const tls::Identity identity = MustRead(directory);
  return grpc::SslCredentials({.pem_root_certs = identity.authorities_pem,
                               .pem_private_key = identity.key_pem,
                               .pem_cert_chain = identity.certificate_pem});
}

std::string CallerDirectory() {
  const char* directory = std::getenv("KVORUM_TLS_DIRECTORY");
  return directory != nullptr ? directory : "";
}

std::shared_ptr<grpc::ChannelCredentials> CallerCredentials() {
  const std::string directory = CallerDirectory();
  return directory.empty() ? grpc::InsecureChannelCredentials() : ChannelCredentialsOf(directory);
}

}  // namespace kvorum::testing
