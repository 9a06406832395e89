#include "server/etcd/front/access.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "client/common/scram/scram.h"
#include "server/base/status_macros.h"
#include "server/etcd/api/errors.h"
#include "server/metadata/record_visit.h"
#include "server/metadata/tenants/tenant_writes.h"

namespace kvorum::etcd {
namespace {

constexpr size_t kMaxKnownTokens = 10'000;

}  // namespace

std::string Access::MakeToken(const tenants::Tenant& tenant, const v1::TenantBinding& binding,
                              int64_t expiry_s) {
  const std::string claims =
      fmt::format("{}.{}.", absl::WebSafeBase64Escape(binding.principal()), expiry_s);
  // The signature of SCRAM is an HMAC under the server's key.
  v1::UserScramCredentialRecord key;
  key.set_mechanism(v1::SCRAM_MECHANISM_SHA_256);
  key.set_server_key(tenant.settings->secret());
  return claims + absl::WebSafeBase64Escape(
                      ScramServerSignature(key, claims + binding.password().stored_key()));
}

absl::StatusOr<Grant> Access::AdmitToken(const std::string& token, int64_t wall_ms) {
  auto known = tokens_.find(token);
  if (known == tokens_.end()) {
    const std::vector<std::string> parts = absl::StrSplit(token, absl::MaxSplits('.', 2));
    std::string principal;
    int64_t expiry_s = 0;
    if (parts.size() != 3 || !absl::WebSafeBase64Unescape(parts[0], &principal) ||
        !absl::SimpleAtoi(parts[1], &expiry_s)) {
      return ToStatus(Error::kInvalidAuthToken);
    }
    const tenants::Tenant* tenant = member_.view.tenants->FindByPrincipal(principal);
    const v1::TenantBinding* binding = tenant == nullptr ? nullptr : tenant->FindBinding(principal);
    if (binding == nullptr || !binding->has_password() ||
        !IsSamePassword(MakeToken(*tenant, *binding, expiry_s), token)) {
      return ToStatus(Error::kInvalidAuthToken);
    }
    if (tokens_.size() >= kMaxKnownTokens) {
      tokens_.clear();
    }
    Grant grant{tenant->id(), std::move(principal), binding->password().stored_key()};
    known = tokens_.emplace(token, KnownToken{std::move(grant), expiry_s}).first;
  }
  if (known->second.expiry_s <= wall_ms / 1'000) {
    return ToStatus(Error::kInvalidAuthToken);
  }
  return known->second.grant;
}

absl::StatusOr<Grant> Access::Admit(const CallHead& head, int64_t wall_ms) {
  Grant grant;
  if (!head.token.empty()) {
    KVORUM_ASSIGN_OR_RETURN(grant, AdmitToken(head.token, wall_ms));
  } else {
    grant.principal = head.principal.empty() ? "User:ANONYMOUS" : head.principal;
    const TenantId* tenant = member_.view.tenants->by_principal.Find(grant.principal);
    if (tenant == nullptr) {
      return ExplainDenial(head.principal.empty());
    }
    grant.tenant = *tenant;
  }
  KVORUM_RETURN_IF_ERROR(Check(grant, /*writes=*/false));
  return grant;
}

absl::Status Access::ExplainDenial(bool is_anonymous) const {
  const CommittedView& view = member_.view;
  if (view.metadata_level < kTenantsLevel) {
    return absl::FailedPreconditionError(
        fmt::format("kvorum: tenants need a higher metadata level; run `kvorumctl feature upgrade "
                    "metadata.version={}`, and then `kvorumctl tenant create`",
                    static_cast<int>(kTenantsLevel)));
  }
  if (view.tenants->by_name.empty()) {
    return absl::FailedPreconditionError(
        "kvorum: the cluster has no tenant; run `kvorumctl tenant create NAME --principal "
        "User:ANONYMOUS`, or name another principal");
  }
  // Clients log in when they get the first of these.
  return ToStatus(is_anonymous && view.tenants->shared_password_count > 0 ? Error::kUserEmpty
                                                                   : Error::kPermissionDenied);
}

absl::Status Access::Check(const Grant& grant, bool writes) const {
  const tenants::Tenant* tenant = member_.view.tenants->Find(grant.tenant);
  if (!grant.stored_key.empty()) {
    const auto* binding = tenant == nullptr ? nullptr : tenant->FindBinding(grant.principal);
    if (binding == nullptr || binding->password().stored_key() != grant.stored_key) {
      return ToStatus(Error::kInvalidAuthToken);
    }
  }
  return ToStatus(tenants::CheckAccess(*member_.view.acls, tenant, member_.config.generation,
                                       grant.principal, writes));
}

}  // namespace kvorum::etcd
