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
#include "client/common/tls/identity.h"
#include "server/base/ids.h"
#include "server/base/mutex.h"
#include "server/metadata/acls/caller.h"
#include "server/security/certificate_owner.h"
#include "server/security/password_check.h"

namespace kvorum::rpc {

// The credentials that a caller has presented. The views are valid as long as its call.
struct Evidence {
  std::string address = {};
  std::string connection = {};        // a failed login delays the next one of the same connection
  std::string_view certificate = {};  // verified, in PEM; may be empty
  std::string_view login = {};        // the header's value; may be empty
  bool is_encrypted = false;
};
Evidence EvidenceOf(const grpc::ServerContextBase& context);

// Identifies both ends of a connection by their certificates or passwords. Shared by Security and
// the handshake checks; thread-safe.
class Callers {
 public:
  // Cached certificates; the cache is cleared when full.
  static constexpr size_t kMaxKnown = 10'000;

  explicit Callers(SecuritySettings settings) : settings_(std::move(settings)) {}

  // Returns the caller, which is User:ANONYMOUS without TLS. Returns UNACCEPTABLE_CERTIFICATE if
  // the certificate has no valid principal, and CLUSTER_AUTHORIZATION_FAILED if a login fails.
  absl::StatusOr<CallerPtr> Find(const Evidence& evidence) EXCLUDES_LOCK(mutex_);

  // Returns OK if the caller may act as a voter and, if `id` is set, as that node.
  absl::Status CheckVoter(const Evidence& evidence, std::optional<NodeId> id) EXCLUDES_LOCK(mutex_);
  // Does the same for the certificate of a server, if certificates name controllers.
  absl::Status CheckServer(std::string_view certificate, std::optional<NodeId> id)
      EXCLUDES_LOCK(mutex_);

  PasswordCheck& passwords() { return passwords_; }

  // Checks that a trusted server certificate (PEM) belongs to a controller and names `host`.
  // Returns the problem, or an empty string.
  std::string FindServerFault(const tls::Identity& own, const std::string& host,
                              const std::string& certificate) EXCLUDES_LOCK(mutex_);

  // Returns why other controllers would reject this certificate for node `id` (if set), or an empty
  // string.
  std::string FindOwnFault(const tls::Certificate& certificate, std::optional<NodeId> id) const;

 private:
  struct Known {
    std::shared_ptr<const CertificateOwner> owner;  // null if `fault` is set
    std::string fault;
  };

  absl::StatusOr<std::shared_ptr<const CertificateOwner>> Authenticate(const Evidence& evidence)
      EXCLUDES_LOCK(mutex_);
  bool UsesCertificateNames() const;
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

// Returns an empty view if the call lacks the header.
std::string_view HeaderOfCall(const grpc::ServerContextBase& call, std::string_view name);

// Returns the peer's certificate, or an empty view if it has none. Valid as long as `context`.
std::string_view CertificateOf(const grpc::AuthContext& context);

// Returns the peer of a socket in gRPC's format ("ipv4:10.0.0.1:4711" or "ipv6:%5B::1%5D:4711"), or
// an empty string if it has disconnected.
std::string PeerUriOf(int fd);

// Returns "10.0.0.1" for gRPC's "ipv4:10.0.0.1:1234", and "::1" for "ipv6:%5B::1%5D:1234".
std::string AddressOf(std::string_view peer);

}  // namespace kvorum::rpc
