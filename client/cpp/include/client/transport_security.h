#pragma once

#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <chrono>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

namespace kvorum::tls {
struct IdentityFiles;
}

namespace kvorum::client {

// Who the client is and whom it trusts: mutual TLS, as controllers want it. The files are read
// again when they have changed: a renewed certificate is used from the next connection on.
struct TlsOptions {
  std::string directory;  // has tls.crt, tls.key and ca.crt
  // Each instead of the one in `directory`; all three, if that is empty.
  std::string certificate_file;  // the client's own first, then those between it and its CA
  std::string key_file;
  std::string authorities_file;
  // Looked for in the controllers' certificates instead of the endpoint's host: for tunnels.
  std::string server_name;

  bool operator==(const TlsOptions&) const = default;
};

// What is wrong with the files now, with the path; empty: they fit together.
std::string FindFileFault(const TlsOptions& options);

tls::IdentityFiles FilesOf(const TlsOptions& options);

// Makes the credentials of every channel of the client, and nobody else does: with options they are
// never those of plaintext. Owned by Channels. Thread-safe.
class TransportSecurity {
 public:
  explicit TransportSecurity(std::optional<TlsOptions> options);

  // For the next connection: the same object until the files have changed. Files that do not fit
  // together, as while one is replaced after the other, leave the last good ones in force. Null:
  // there were none yet.
  std::shared_ptr<grpc::ChannelCredentials> Refresh();
  void Configure(grpc::ChannelArguments& arguments) const;

  // For people: what may keep the client from `endpoint`, if nothing is heard of it.
  std::string DescribeFailure(const std::string& endpoint) const;

 private:
  const std::optional<TlsOptions> options_;

  mutable std::mutex mutex_;  // guards all below
  std::shared_ptr<grpc::ChannelCredentials> credentials_;
  std::string stamp_;    // of the files when they were read last
  std::string problem_;  // with them
  std::chrono::system_clock::time_point not_after_;
};

}  // namespace kvorum::client
