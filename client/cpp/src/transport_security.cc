#include "client/transport_security.h"

#include <fmt/format.h>

#include <utility>

#include "client/common/tls/identity.h"

namespace kvorum::client {

tls::IdentityFiles FilesOf(const TlsOptions& options) {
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
      credentials_(options_.has_value() ? nullptr : grpc::InsecureChannelCredentials()) {}

std::shared_ptr<grpc::ChannelCredentials> TransportSecurity::Refresh() {
  const std::lock_guard<std::mutex> lock(mutex_);
  if (!options_.has_value()) {
    return credentials_;
  }
  const tls::IdentityFiles files = FilesOf(*options_);
  std::string stamp = tls::StampOf(files);
  if (stamp == stamp_) {
    return credentials_;
  }
  stamp_ = std::move(stamp);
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

std::string TransportSecurity::DescribeFailure(const std::string& endpoint) const {
  if (!options_.has_value()) {
    return fmt::format("cannot connect to {}; is it running?", endpoint);
  }
  const std::lock_guard<std::mutex> lock(mutex_);
  if (!problem_.empty()) {
    return fmt::format("no TLS connection to {}: {}", endpoint, problem_);
  }
  if (not_after_ < std::chrono::system_clock::now()) {
    return fmt::format("no TLS connection to {}: {} has expired", endpoint,
                       FilesOf(*options_).certificate);
  }
  return fmt::format("no TLS connection to {}; is it running? See 'kvorumctl tls check'", endpoint);
}

}  // namespace kvorum::client
