#pragma once

#include <grpcpp/channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace kvorum::tls {
struct Credentials;
struct IdentityFiles;
struct StoresAsPem;
}  // namespace kvorum::tls

namespace kvorum::client {

// The client's identity and trusted CAs for mutual TLS. Changed files are reloaded, so the next
// connection uses a renewed certificate.
struct TlsOptions {
  std::string directory;  // has tls.crt, tls.key and ca.crt
  // Each of these overrides its file in `directory`. All three are required if `directory` is
  // empty.
  std::string certificate_file;  // the client's certificate, then any intermediates
  std::string key_file;
  std::string authorities_file;
  // The name to verify in controller certificates instead of the endpoint's host, as tunnels need.
  std::string server_name;
  // For kvorumctl --command-config only. It replaces the files above, and can select plaintext.
  std::shared_ptr<const tls::Credentials> kafka = nullptr;

  bool operator==(const TlsOptions&) const = default;
};

// Returns the current problem with the files, including the path, or an empty string if they are
// valid.
std::string FindFileFault(const TlsOptions& options);

tls::IdentityFiles FilesOf(const TlsOptions& options);

// The only source of the client's channel credentials. With TLS files or stores it never returns
// plaintext credentials. Owned by Channels. Thread-safe.
class TransportSecurity {
 public:
  explicit TransportSecurity(std::optional<TlsOptions> options);

  // Returns the credentials for the next connection, which are the same object until the files
  // change. If the files are inconsistent, as during a renewal, it returns the last valid
  // credentials, or null if there were none.
  std::shared_ptr<grpc::ChannelCredentials> Refresh();
  void Configure(grpc::ChannelArguments& arguments) const;
  // Creates a channel whose calls carry the SASL login, if there is one.
  std::shared_ptr<grpc::Channel> CreateChannel(
      const std::string& endpoint, const std::shared_ptr<grpc::ChannelCredentials>& credentials,
      const grpc::ChannelArguments& arguments) const;

  // Returns a human-readable list of possible reasons why `endpoint` does not respond.
  std::string DescribeFailure(const std::string& endpoint) const;

 private:
  bool uses_tls() const;
  // Returns `credentials`, or equivalent ones if channels cannot share them.
  std::shared_ptr<grpc::ChannelCredentials> ForOneChannel(
      const std::shared_ptr<grpc::ChannelCredentials>& credentials) const;

  const std::optional<TlsOptions> options_;

  mutable std::mutex mutex_;  // guards all below
  std::shared_ptr<grpc::ChannelCredentials> credentials_;
  std::shared_ptr<const tls::StoresAsPem> stores_;  // the source of credentials_, if any

  std::string stamp_;    // of the files when they were read last
  std::string problem_;  // with the files
  std::chrono::system_clock::time_point not_after_;
};

}  // namespace kvorum::client
