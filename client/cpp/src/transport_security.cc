#include "client/transport_security.h"

#include <fmt/format.h>
#include <grpcpp/security/tls_certificate_provider.h>
#include <grpcpp/security/tls_certificate_verifier.h>
#include <grpcpp/security/tls_credentials_options.h>

#include <utility>
#include <vector>

#include "client/common/tls/identity.h"
#include "client/common/tls/java_trust.h"
#include "client/login_channel.h"

namespace kvorum::client {
namespace {

// Accepts the servers that Kafka's tools accept with the same properties.
class JavaVerifier final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  JavaVerifier(const std::string& authorities_pem, bool checks_host_names)
      : authorities_(Parse(authorities_pem)), checks_host_names_(checks_host_names) {}

  bool Verify(grpc::experimental::TlsCustomVerificationCheckRequest* request,
              std::function<void(grpc::Status)> /*done*/, grpc::Status* result) override {
    const auto text = [](grpc::string_ref ref) { return std::string(ref.begin(), ref.end()); };
    const std::string fault = tls::FindServerRefusal(
        Parse(text(request->peer_cert()) + text(request->peer_cert_full_chain())), authorities_,
        checks_host_names_ ? text(request->target_name()) : "");
    *result = fault.empty() ? grpc::Status::OK
                            : grpc::Status(grpc::StatusCode::UNAUTHENTICATED,
                                           "the server's certificate is refused: " + fault);
    return true;  // the check completed synchronously
  }
  void Cancel(grpc::experimental::TlsCustomVerificationCheckRequest* /*request*/) override {}

 private:
  static std::vector<tls::Certificate> Parse(const std::string& pem) {
    return tls::ParseCertificates(pem).value.value_or(std::vector<tls::Certificate>());
  }

  const std::vector<tls::Certificate> authorities_;
  const bool checks_host_names_;
};

// gRPC 1.83 deprecates the only way in which 1.51 can set a certificate provider.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
std::shared_ptr<grpc::ChannelCredentials> CredentialsOfStores(const tls::StoresAsPem& pem,
                                                              bool checks_host_names) {
  namespace experimental = grpc::experimental;
  experimental::TlsChannelCredentialsOptions options;
  std::vector<experimental::IdentityKeyCertPair> keys;
  if (!pem.key_pem.empty()) {
    keys.push_back({.private_key = pem.key_pem, .certificate_chain = pem.certificate_pem});
    options.watch_identity_key_cert_pairs();
  }
  options.set_certificate_provider(
      std::make_shared<experimental::StaticDataCertificateProvider>(pem.authorities_pem, keys));
  options.watch_root_certs();
  options.set_verify_server_certs(false);  // the verifier does it instead of OpenSSL
  options.set_certificate_verifier(experimental::ExternalCertificateVerifier::Create<JavaVerifier>(
      pem.authorities_pem, checks_host_names));
  options.set_check_call_host(false);
  return experimental::TlsCredentials(options);
}
#pragma GCC diagnostic pop

}  // namespace

tls::IdentityFiles FilesOf(const TlsOptions& options) {
  if (options.kafka != nullptr) {
    return tls::FilesOf(options.kafka->stores.value_or(tls::Stores()));
  }
  tls::IdentityFiles files = tls::FilesIn(options.directory);
  const std::pair<const std::string&, std::string&> places[] = {
      {options.certificate_file, files.certificate},
      {options.key_file, files.key},
      {options.authorities_file, files.authorities}};
  for (const auto& [given, file] : places) {
    if (!given.empty()) {
      file = given;
    } else if (options.directory.empty()) {
      file.clear();
    }
  }
  return files;
}

std::string FindFileFault(const TlsOptions& options) {
  return tls::ReadIdentity(FilesOf(options)).why;
}

TransportSecurity::TransportSecurity(std::optional<TlsOptions> options)
    : options_(std::move(options)),
      credentials_(uses_tls() ? nullptr : grpc::InsecureChannelCredentials()) {}

bool TransportSecurity::uses_tls() const {
  return options_.has_value() &&
         (options_->kafka == nullptr || options_->kafka->stores.has_value());
}

std::shared_ptr<grpc::ChannelCredentials> TransportSecurity::Refresh() {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (!uses_tls()) {
    return credentials_;
  }
  const tls::IdentityFiles files = FilesOf(*options_);
  std::string stamp = tls::StampOf(files);
  if (stamp == stamp_) {
    return credentials_;
  }
  stamp_ = std::move(stamp);
  if (files.stores.has_value()) {  // a key store is optional
    const Reading<tls::StoresAsPem> pem = tls::ReadStores(*files.stores);
    problem_ = pem.why;
    if (pem.value.has_value()) {
      not_after_ = tls::Time::max();
      stores_ = std::make_shared<const tls::StoresAsPem>(*pem.value);
      credentials_ = CredentialsOfStores(*stores_, files.stores->checks_host_names);
    }
    return credentials_;
  }
  Reading<tls::Identity> identity = tls::ReadIdentity(files);
  problem_ = identity.why;
  if (identity.value.has_value()) {
    not_after_ = identity.value->leaf().not_after;
    credentials_ = grpc::SslCredentials({.pem_root_certs = identity.value->authorities_pem,
                                         .pem_private_key = identity.value->key_pem,
                                         .pem_cert_chain = identity.value->certificate_pem});
  }
  return credentials_;
}

void TransportSecurity::Configure(grpc::ChannelArguments& arguments) const {
  if (options_.has_value() && !options_->server_name.empty()) {
    arguments.SetSslTargetNameOverride(options_->server_name);
  }
}

// gRPC's certificate provider delivers its certificates only when the first channel asks for them.
// Another channel that connects at that moment has none, and its handshake fails.
std::shared_ptr<grpc::ChannelCredentials> TransportSecurity::ForOneChannel(
    const std::shared_ptr<grpc::ChannelCredentials>& credentials) const {
  const std::lock_guard<std::mutex> lock(mutex_);
  return stores_ != nullptr && credentials == credentials_
             ? CredentialsOfStores(*stores_, options_->kafka->stores->checks_host_names)
             : credentials;
}

std::shared_ptr<grpc::Channel> TransportSecurity::CreateChannel(
    const std::string& endpoint, const std::shared_ptr<grpc::ChannelCredentials>& credentials,
    const grpc::ChannelArguments& arguments) const {
  const bool has_kafka = options_.has_value() && options_->kafka != nullptr;
  return CreateLoginChannel(endpoint, ForOneChannel(credentials), arguments,
                            has_kafka ? options_->kafka->login : std::nullopt);
}

std::string TransportSecurity::DescribeFailure(const std::string& endpoint) const {
  if (!uses_tls()) {
    return fmt::format("cannot connect to {}; is it running?", endpoint);
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  if (!problem_.empty()) {
    return fmt::format("no TLS connection to {}: {}", endpoint, problem_);
  }
  if (options_->kafka != nullptr) {
    return fmt::format(
        "no TLS connection to {}; check that it is running, and the stores and the security "
        "protocol in --command-config",
        endpoint);
  }
  if (not_after_ < std::chrono::system_clock::now()) {
    return fmt::format("no TLS connection to {}: {} has expired", endpoint,
                       FilesOf(*options_).certificate);
  }
  return fmt::format("no TLS connection to {}; is it running? See 'kvorumctl tls check'", endpoint);
}

}  // namespace kvorum::client
