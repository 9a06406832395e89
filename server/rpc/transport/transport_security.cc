#include "server/rpc/transport/transport_security.h"

#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <utility>

// gRPC 1.83 deprecates the only way in which 1.51 can set a certificate provider.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"

namespace kvorum::rpc {
namespace {

constexpr unsigned kLookSeconds = 1;

class PeerVerifier final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  explicit PeerVerifier(TlsCredentials::PeerCheck check) : check_(std::move(check)) {}

  bool Verify(grpc::experimental::TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)>, grpc::Status* result) override {
    const auto text = [](grpc::string_ref ref) { return std::string(ref.begin(), ref.end()); };
    const std::string fault = check_({.host = text(request->target_name()),
                                      .leaf_pem = text(request->peer_cert()),
                                      .issuers_pem = text(request->peer_cert_full_chain())});
    *result =
        fault.empty() ? grpc::Status::OK : grpc::Status(grpc::StatusCode::UNAUTHENTICATED, fault);
    return true;  // the check completed synchronously
  }
  void Cancel(grpc::experimental::TlsCustomVerificationCheckRequest*) override {}

 private:
  const TlsCredentials::PeerCheck check_;
};

template <typename Options>
void Configure(Options& options, TlsCredentials::PeerCheck check) {
  options.set_certificate_verifier(
      grpc::experimental::ExternalCertificateVerifier::Create<PeerVerifier>(std::move(check)));
  options.watch_root_certs();
  options.watch_identity_key_cert_pairs();
}

}  // namespace

std::shared_ptr<grpc::ServerCredentials> PlaintextServerCredentials() {
  return grpc::InsecureServerCredentials();
}

std::shared_ptr<grpc::ChannelCredentials> PlaintextChannelCredentials() {
  return grpc::InsecureChannelCredentials();
}

TlsCredentials::TlsCredentials(const tls::IdentityFiles& files, bool uses_openssl_rules)
    : provider_(std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(
          files.key, files.certificate, files.authorities, kLookSeconds)),
      uses_openssl_rules_(uses_openssl_rules) {}

std::shared_ptr<grpc::ServerCredentials> TlsCredentials::ForServer(
    PeerCheck check, ClientCertificates clients) const {
  grpc::experimental::TlsServerCredentialsOptions options(provider_);
  Configure(options, std::move(check));
  if (clients == ClientCertificates::kIgnored) {
    options.set_cert_request_type(GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE);
  } else if (clients == ClientCertificates::kOptional) {
    options.set_cert_request_type(uses_openssl_rules_
                                      ? GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY
                                      : GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_BUT_DONT_VERIFY);
  } else {
    options.set_cert_request_type(
        uses_openssl_rules_ ? GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_AND_VERIFY
                            : GRPC_SSL_REQUEST_AND_REQUIRE_CLIENT_CERTIFICATE_BUT_DONT_VERIFY);
  }
  return grpc::experimental::TlsServerCredentials(options);
}

std::shared_ptr<grpc::ChannelCredentials> TlsCredentials::ForChannels(PeerCheck check) const {
  grpc::experimental::TlsChannelCredentialsOptions options;
  options.set_certificate_provider(provider_);
  Configure(options, std::move(check));
  options.set_verify_server_certs(uses_openssl_rules_);
  options.set_check_call_host(false);  // each channel has one host, which `check` verifies
  return grpc::experimental::TlsCredentials(options);
}

}  // namespace kvorum::rpc

#pragma GCC diagnostic pop
