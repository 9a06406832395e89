#include "server/etcd/front/access.h"

#include <fmt/format.h>

#include <limits>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "client/common/scram/scram.h"
#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/metadata/tenants/permissions.h"

namespace kvorum::etcd {
namespace {

constexpr size_t kMaxKnownTokens = 10'000;

// The middle part of a token identifies the tenant that issued it. Members of 0.7 read it as an
// expiry time in seconds, so all marks are far in the future. Their own tokens have the highest.
constexpr int64_t kNoIssuer = std::numeric_limits<int64_t>::max();
constexpr int64_t kIssuerMarks = int64_t{1} << 60;

struct TokenClaims {
  std::string principal;
  int64_t issuer = kNoIssuer;
};

int64_t MarkOf(TenantId tenant) {
  return kNoIssuer - 1 - static_cast<int64_t>(tenant.value() % kIssuerMarks);
}

// Returns nullopt if `token` does not have the form of our tokens.
std::optional<TokenClaims> ParseToken(const std::string& token) {
  const std::vector<std::string> parts = absl::StrSplit(token, absl::MaxSplits('.', 2));
  TokenClaims claims;
  const bool is_valid =
      parts.size() == 3 && absl::WebSafeBase64Unescape(parts[0], &claims.principal) &&
      absl::SimpleAtoi(parts[1], &claims.issuer) && claims.issuer >= kNoIssuer - kIssuerMarks;
  return is_valid ? std::optional(std::move(claims)) : std::nullopt;
}

std::string SignToken(const tenants::Tenant& tenant, const v1::TenantBinding& binding,
                      int64_t issuer) {
  const std::string claims =
      fmt::format("{}.{}.", absl::WebSafeBase64Escape(binding.principal()), issuer);
  const v1::TenantBinding::Password& password = binding.password();
  return claims +
         absl::WebSafeBase64Escape(HmacSha256(tenant.settings->secret(),
                                              claims + password.stored_key() + password.bcrypt()));
}

// Returns the user that the call's certificate names in `tenant`, or null.
const tenants::User* CertifiedUserOf(const tenants::Tenant& tenant, const CallHead& head) {
  const tenants::User* user = tenant.users->Find(head.principal);
  return user != nullptr && (head.has_own_issuer || !user->binding->is_local()) ? user : nullptr;
}

}  // namespace

std::string ClaimedPrincipalOf(const std::string& token) {
  return ParseToken(token).value_or(TokenClaims()).principal;
}

bool Access::CanSignTokens(const tenants::Tenant& tenant) {
  return !tenant.settings->secret().empty();
}

std::string Access::MakeToken(const tenants::Tenant& tenant, const v1::TenantBinding& binding) {
  return SignToken(tenant, binding, MarkOf(tenant.id()));
}

bool Access::HasForeignToken(const CallHead& head) const {
  const tenants::Tenant* owner = OwnerOfPort(head.port);
  const std::optional<TokenClaims> claims = ParseToken(head.token);
  if (owner == nullptr || !claims.has_value()) {
    return false;
  }
  return claims->issuer != kNoIssuer ? claims->issuer != MarkOf(owner->id())
                                     : owner->FindBinding(claims->principal) == nullptr;
}

bool Access::HasLeftMainPort(const CallHead& head, std::string_view principal) const {
  const tenants::Tenant* owner = OwnerOfPort(head.port);
  const tenants::Tenant* other = member_.view.tenants->FindByPrincipal(principal);
  return head.port == 0 && owner != nullptr && owner->FindBinding(principal) == nullptr &&
         other != nullptr && other->FindBinding(principal)->has_password();
}

const tenants::Tenant* Access::OwnerOfPort(int32_t port) const {
  return member_.view.tenants->FindByPort(port == 0 ? tenants::kMainPort : port);
}

const tenants::Tenant* Access::TenantOfName(int32_t port, std::string_view principal) const {
  if (const tenants::Tenant* owner = OwnerOfPort(port)) {
    return owner;
  }
  const tenants::Tenant* tenant = member_.view.tenants->FindByPrincipal(principal);
  return tenant != nullptr && tenants::IsServedOn(*tenant, port) ? tenant : nullptr;
}

bool Access::IsAuthenticationOn(int32_t port) const {
  if (const tenants::Tenant* owner = OwnerOfPort(port)) {
    return owner->users->is_authentication_on();
  }
  // A client drops its login if this is off, and must not reach an anonymous tenant that way.
  const TenantsImage& image = *member_.view.tenants;
  return image.shared_password_count > 0 || image.by_principal.Contains(tenants::kAnonymous);
}

absl::Status Access::CheckCertificate(const CallHead& head) const {
  const tenants::Tenant* owner = OwnerOfPort(head.port);
  if (owner == nullptr || !owner->settings->requires_certificate() || head.has_own_issuer) {
    return absl::OkStatus();
  }
  // The listener has required a certificate, but the cluster's CA also serves other tenants.
  const tenants::Tenant* bound = member_.view.tenants->FindByPrincipal(head.principal);
  const bool is_accepted = bound == nullptr ? owner->settings->client_ca().empty() : bound == owner;
  return is_accepted ? absl::OkStatus() : ToStatus(Error::kPermissionDenied);
}

absl::Status Access::AdmitToken(const CallHead& head, Grant& grant) {
  auto known = tokens_.find(head.token);
  if (known == tokens_.end()) {
    const auto [principal, issuer] = ParseToken(head.token).value_or(TokenClaims());
    const tenants::Tenant* tenant = TenantOfName(head.port, principal);
    const tenants::User* user = tenant == nullptr ? nullptr : tenant->users->Find(principal);
    if (user != nullptr && !CanSignTokens(*tenant)) {
      return ToStatus(Error::kNoLeader);
    }
    if (user == nullptr || user->password_version == 0 ||
        !IsSamePassword(SignToken(*tenant, *user->binding, issuer), head.token)) {
      return ToStatus(Error::kInvalidAuthToken);
    }
    if (tokens_.size() >= kMaxKnownTokens) {
      tokens_.clear();
    }
    const KnownToken added{tenant->id(), principal, user->password_version};
    known = tokens_.emplace(head.token, added).first;
  }
  const KnownToken& token = known->second;
  const tenants::Tenant* tenant = TenantOfName(head.port, token.principal);
  const tenants::User* user = tenant == nullptr ? nullptr : tenant->users->Find(token.principal);
  if (user == nullptr || tenant->id() != token.tenant) {
    return ToStatus(Error::kInvalidAuthToken);
  }
  grant.tenant = token.tenant;
  grant.principal = token.principal;
  grant.password_version = token.password_version;
  grant.stream_version = user->stream_version();
  return absl::OkStatus();
}

absl::Status Access::AdmitWithoutToken(const CallHead& head, Grant& grant) const {
  const std::string_view name = head.principal.empty() ? tenants::kAnonymous : head.principal;
  const tenants::Tenant* tenant = TenantOfName(head.port, name);
  if (tenant == nullptr) {
    return ExplainDenial(head);
  }
  const tenants::User* user = CertifiedUserOf(*tenant, head);
  // Without authentication, a certificate matters only if the operator has made it read-only.
  if (user == nullptr || (OwnerOfPort(head.port) != nullptr &&
                          !tenant->users->is_authentication_on() && !user->is_read_only())) {
    user = tenant->users->Find(tenants::kAnonymous);
  }
  if (user == nullptr) {
    return ExplainDenial(head);
  }
  grant.tenant = tenant->id();
  grant.principal = user->binding->principal();
  return absl::OkStatus();
}

absl::StatusOr<Grant> Access::Admit(const CallHead& head, bool is_current) {
  KVORUM_RETURN_IF_ERROR(CheckCertificate(head));
  Grant grant = Grant::WithoutTenant(head);
  if (!head.token.empty() && IsAuthenticationOn(head.port)) {
    KVORUM_RETURN_IF_ERROR(AdmitToken(head, grant));
  } else if (!head.token.empty() && HasForeignToken(head)) {
    return ToStatus(Error::kInvalidAuthToken);
  } else if (!head.token.empty() && !is_current && ParseToken(head.token).has_value()) {
    return ToStatus(Error::kInvalidAuthToken);  // another member may have seen authentication start
  } else {
    KVORUM_RETURN_IF_ERROR(AdmitWithoutToken(head, grant));
    // The certificate names a user of the Auth service, so authentication may just have started.
    const tenants::User* named = CertifiedUserOf(*member_.view.tenants->Find(grant.tenant), head);
    if (!is_current && grant.principal == tenants::kAnonymous && named != nullptr &&
        named->binding->only_roles()) {
      return ToStatus(Error::kPermissionDenied);
    }
  }
  KVORUM_RETURN_IF_ERROR(Check(grant, /*writes=*/false));
  grant.required_certificate =
      member_.view.tenants->Find(grant.tenant)->settings->requires_certificate();
  return grant;
}

absl::Status Access::ExplainDenial(const CallHead& head) const {
  const CommittedView& view = member_.view;
  if (view.tenants->by_name.empty()) {
    return absl::FailedPreconditionError(
        "kvorum: the cluster has no tenant; run `kvorumctl tenant create NAME --principal "
        "User:ANONYMOUS`, or name another principal");
  }
  // Clients log in when they get the first of these.
  return ToStatus(head.principal.empty() && IsAuthenticationOn(head.port)
                      ? Error::kUserEmpty
                      : Error::kPermissionDenied);
}

absl::Status Access::CheckVersion(const Grant& grant, bool writes,
                                  uint64_t password_version) const {
  const CommittedView& view = member_.view;
  const tenants::Tenant* tenant = view.tenants->Find(grant.tenant);
  if (tenant != nullptr && grant.principal == tenants::kAnonymous && grant.certificate.empty() &&
      tenant->users->Find(tenants::kAnonymous) == nullptr && IsAuthenticationOn(grant.port)) {
    return ToStatus(Error::kUserEmpty);
  }
  if ((tenant != nullptr && !tenants::IsServedOn(*tenant, grant.port)) ||
      (!grant.certificate.empty() && tenants::IsBlockedPrincipal(*view.acls, grant.certificate))) {
    return ToStatus(Error::kPermissionDenied);
  }
  return ToStatus(tenants::CheckAccess(*view.acls, tenant, member_.config.generation,
                                       grant.principal, writes, password_version));
}

absl::Status Access::Check(const Grant& grant, bool writes) const {
  return CheckVersion(grant, writes, grant.password_version);
}

absl::Status Access::CheckStream(const Grant& grant) const {
  const tenants::Tenant* tenant = member_.view.tenants->Find(grant.tenant);
  const tenants::User* user = tenant == nullptr ? nullptr : tenant->users->Find(grant.principal);
  const bool is_same_login = user != nullptr && user->stream_version() == grant.stream_version;
  return CheckVersion(grant, /*writes=*/false, is_same_login ? 0 : grant.password_version);
}

void Access::LogDenial(const Grant& grant, Method method, std::string_view principal,
                       std::string resource) const {
  if (member_.config.denials == nullptr) {
    return;
  }
  if (resource.empty()) {
    const tenants::Tenant* tenant = TenantOfName(grant.port, principal);
    resource = tenant == nullptr ? "shared port" : "tenant:" + tenant->settings->name();
  }
  const Caller caller{std::string(principal), grant.address};
  member_.config.denials->OnRefused(
      {caller, LabelOf(method), method == Method::kAuthenticate ? "LOGIN" : "USE", resource});
}

}  // namespace kvorum::etcd
