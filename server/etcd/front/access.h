#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/etcd/api/call.h"
#include "server/etcd/front/member.h"
#include "server/metadata/tenants/tenant.h"

namespace kvorum::etcd {

// The caller of a call. A call that needs no login has the tenant 0, and no principal.
struct Grant {
  TenantId tenant = kNoTenant;
  std::string principal = {};
  uint64_t password_version = 0;  // of the password behind the call's token; 0 without a token
  uint64_t stream_version = 0;    // see tenants::User
  // These are from the call's head.
  int32_t port = 0;
  std::string address = {};
  std::string certificate = {};
  bool required_certificate = false;  // the tenant did when it admitted the call

  static Grant WithoutTenant(const CallHead& head) {
    return {.port = head.port, .address = head.address, .certificate = head.principal};
  }
  // Returns the caller's name for the history and the traffic. A certificate can name a caller that
  // has only the permissions of User:ANONYMOUS.
  const std::string& shown_name() const {
    return principal == tenants::kAnonymous && !certificate.empty() ? certificate : principal;
  }
};

// Clients make these calls before they log in. They then show nothing about a tenant's data.
inline bool NeedsNoLogin(Method method) {
  return method == Method::kMemberList || method == Method::kStatus ||
         method == Method::kAuthStatus;
}

// Finds the tenant and the user of each call, and signs and checks tokens. A port has one tenant,
// or else it is shared, and the caller's name chooses the tenant.
class Access {
 public:
  explicit Access(const Member& member) : member_(member) {}

  // If the image may be out of date, a refusal must be decided again with `is_current`.
  absl::StatusOr<Grant> Admit(const CallHead& head, bool is_current);
  // Returns OK if the newest image still admits the caller.
  absl::Status Check(const Grant& grant, bool writes) const;
  // The same for an open stream, which outlasts a change of the password through the Auth service.
  absl::Status CheckStream(const Grant& grant) const;

  // Returns the only tenant of a port, or null.
  const tenants::Tenant* OwnerOfPort(int32_t port) const;
  // Returns the tenant in which a name counts on this port, or null.
  const tenants::Tenant* TenantOfName(int32_t port, std::string_view principal) const;
  bool IsAuthenticationOn(int32_t port) const;
  // Returns an error if the port's tenant does not accept the connection's certificate.
  absl::Status CheckCertificate(const CallHead& head) const;

  // These two recognize the credentials of another tenant on a port that needs no login. Ignoring
  // them would let that tenant's client work in the wrong tenant.
  bool HasForeignToken(const CallHead& head) const;
  bool HasLeftMainPort(const CallHead& head, std::string_view principal) const;

  // Returns false between a restore and the tenant's jump, which draws a new secret.
  static bool CanSignTokens(const tenants::Tenant& tenant);
  // Returns a token that holds on every member until the password changes. It never expires,
  // because several client libraries log in only once.
  static std::string MakeToken(const tenants::Tenant& tenant, const v1::TenantBinding& binding);

  // Logs a refusal of `principal`. `resource` is empty for the tenant of that principal or port.
  void LogDenial(const Grant& grant, Method method, std::string_view principal,
                 std::string resource = {}) const;

 private:
  struct KnownToken {
    TenantId tenant = kNoTenant;
    std::string principal;
    uint64_t password_version = 0;
  };

  absl::Status AdmitToken(const CallHead& head, Grant& grant);
  absl::Status AdmitWithoutToken(const CallHead& head, Grant& grant) const;
  absl::Status ExplainDenial(const CallHead& head) const;
  absl::Status CheckVersion(const Grant& grant, bool writes, uint64_t password_version) const;

  const Member& member_;
  std::map<std::string, KnownToken, std::less<>> tokens_;  // saves an HMAC for each call
};

// Returns the principal that a token claims, or an empty string if it is not one of ours.
std::string ClaimedPrincipalOf(const std::string& token);

}  // namespace kvorum::etcd
