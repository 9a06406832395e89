#pragma once

#include <grpcpp/security/auth_context.h>
#include <grpcpp/server_context.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/base/ids.h"
#include "server/base/mutex.h"
#include "server/metadata/acls/caller.h"
#include "server/security/certificate_owner.h"
#include "server/security/password_check.h"

namespace kvorum::rpc {

// Identifies both ends of a connection by their certificates or passwords. Shared by Security and
// the handshake checks; thread-safe.
class Callers {
 public:
  // Cached certificates; the cache is cleared when full.
  static constexpr size_t kMaxKnown = 10'000;

  explicit Callers(SecuritySettings settings) : settings_(std::move(settings)) {}

  // Returns the caller, which is User:ANONYMOUS without TLS. Returns UNACCEPTABLE_CERTIFICATE if
  // the certificate has no valid principal, and CLUSTER_AUTHORIZATION_FAILED if a login fails.
  absl::StatusOr<CallerPtr> Find(const grpc::CallbackServerContext& context) EXCLUDES_LOCK(mutex_);

  // Does the same for a verified certificate, which is empty for an anonymous caller.
  absl::StatusOr<CallerPtr> FindByCertificate(std::string_view pem, std::string address)
      EXCLUDES_LOCK(mutex_);

  // Returns OK if KRaft would accept the caller as a voter before it has loaded any ACLs.
  // REQUIRES: the settings are KRaft's.
  absl::Status CheckKraftVoter(const grpc::CallbackServerContext& context) EXCLUDES_LOCK(mutex_);

  PasswordCheck& passwords() { return passwords_; }

  // Returns OK if the peer is a controller and, if `id` is set, may act as that node.
  absl::Status CheckController(const grpc::AuthContext& other_end, std::optional<NodeId> id)
      EXCLUDES_LOCK(mutex_);

  // Checks that a trusted server certificate (PEM) belongs to a controller and names `host`.
  // Returns the problem, or an empty string.
  std::string FindServerFault(const std::string& host, const std::string& certificate)
      EXCLUDES_LOCK(mutex_);

  // Returns why other controllers would reject this certificate for node `id` (if set), or an empty
  // string.
  std::string FindOwnFault(const tls::Certificate& certificate, std::optional<NodeId> id) const;

 private:
  struct Known {
    std::shared_ptr<const CertificateOwner> owner;  // null if `fault` is set
    std::string fault;
  };

  // Returns the principal that KRaft would give to a client with the same credentials.
  absl::StatusOr<std::string> KraftPrincipalOf(const grpc::CallbackServerContext& context)
      EXCLUDES_LOCK(mutex_);
  Reading<CertificateOwner> OwnerOfCertificate(const tls::Certificate& certificate) const;
  // Returns why `owner` is not a controller or not node `id` (if set), or an empty string.
  std::string FindRoleFault(const CertificateOwner& owner, std::optional<NodeId> id) const;
  absl::StatusOr<std::shared_ptr<const CertificateOwner>> OwnerOfPem(std::string_view pem)
      EXCLUDES_LOCK(mutex_);
  Known Read(std::string_view pem) const;

  const SecuritySettings settings_;
  PasswordCheck passwords_{settings_};
  mutable Mutex mutex_;
  // Keyed by the whole certificate, not by the address, because ports are reused.
  std::map<std::string, Known, std::less<>> known_ GUARDED_BY(mutex_);
};

// Returns the peer's certificate, or an empty view if it has none. Valid as long as `context`.
std::string_view CertificateOf(const grpc::AuthContext& context);

// Returns the peer of a socket in gRPC's format ("ipv4:10.0.0.1:4711" or "ipv6:%5B::1%5D:4711"), or
// an empty string if it has disconnected.
std::string PeerUriOf(int fd);

// Returns "10.0.0.1" for gRPC's "ipv4:10.0.0.1:1234", and "::1" for "ipv6:%5B::1%5D:1234".
std::string AddressOf(std::string_view peer);

}  // namespace kvorum::rpc
