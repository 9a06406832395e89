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

namespace kvorum::rpc {

// Tells by their certificates who the two ends of a connection are. Owned by Security and by what
// checks handshakes; any thread.
class Callers {
 public:
  static constexpr size_t kMaxKnown = 10'000;  // certificates; then it begins anew

  explicit Callers(SecuritySettings settings) : settings_(std::move(settings)) {}

  // Who called; User:ANONYMOUS in plaintext. UNACCEPTABLE_CERTIFICATE, if a certificate names
  // nobody.
  absl::StatusOr<CallerPtr> Find(const grpc::CallbackServerContext& context) EXCLUDES_LOCK(mutex_);

  // OK if the other end is a controller, and `id`, if that is known, may speak for itself there.
  absl::Status CheckController(const grpc::AuthContext& other_end, std::optional<NodeId> id)
      EXCLUDES_LOCK(mutex_);

  // The same of a server whose certificate (PEM) is trusted and that was called as `host`: what is
  // wrong; empty: nothing.
  std::string FindServerFault(const std::string& host, const std::string& certificate)
      EXCLUDES_LOCK(mutex_);

  // Why other controllers refuse a node with this certificate, `id` if that is known; empty: they
  // do not.
  std::string FindOwnFault(const tls::Certificate& certificate, std::optional<NodeId> id) const;

  // Returns the validity of the certificate that expires first among those seen since `since`, or
  // nullopt if none was seen.
  std::optional<Validity> FirstToExpire(tls::Time since) const EXCLUDES_LOCK(mutex_);

 private:
  struct Known {
    std::shared_ptr<const CertificateOwner> owner;  // null: see below
    std::string fault;
    tls::Time seen_at;
  };

  // Why `owner` is not that controller, or none if that is not known; empty: it is.
  std::string FindRoleFault(const CertificateOwner& owner, std::optional<NodeId> id) const;
  absl::StatusOr<std::shared_ptr<const CertificateOwner>> OwnerOfPem(std::string_view pem)
      EXCLUDES_LOCK(mutex_);
  Known Read(std::string_view pem) const;

  const SecuritySettings settings_;
  mutable Mutex mutex_;
  // By the whole certificate, never by the address, whose port is given to others.
  std::map<std::string, Known, std::less<>> known_ GUARDED_BY(mutex_);
};

// "10.0.0.1" of gRPC's "ipv4:10.0.0.1:1234", "::1" of "ipv6:%5B::1%5D:1234".
std::string AddressOf(std::string_view peer);

}  // namespace kvorum::rpc
