#include "server/etcd/front/member.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "server/commands/tenants/tenant_writes.h"
#include "server/commands/tenants/user_limits.h"
#include "server/etcd/api/errors.h"
#include "server/etcd/front/wire.h"

namespace kvorum::etcd {
namespace {

std::optional<Error> AuthErrorOf(v1::TenantError error) {
  constexpr std::pair<v1::TenantError, Error> kErrors[] = {
      {v1::TENANT_ERROR_STALE_LOGIN, Error::kInvalidAuthToken},
      {v1::TENANT_ERROR_USER_EMPTY, Error::kUserEmpty},
      {v1::TENANT_ERROR_INVALID_AUTH_CHANGE, Error::kInvalidAuthChange},
      {v1::TENANT_ERROR_ROOT_USER_MISSING, Error::kRootUserMissing},
      {v1::TENANT_ERROR_ROOT_ROLE_MISSING, Error::kRootRoleMissing},
      {v1::TENANT_ERROR_USER_EXISTS, Error::kUserExists},
      {v1::TENANT_ERROR_USER_NOT_FOUND, Error::kUserNotFound},
      {v1::TENANT_ERROR_ROLE_EMPTY, Error::kRoleEmpty},
      {v1::TENANT_ERROR_ROLE_EXISTS, Error::kRoleExists},
      {v1::TENANT_ERROR_ROLE_NOT_FOUND, Error::kRoleNotFound},
      {v1::TENANT_ERROR_ROLE_NOT_GRANTED, Error::kRoleNotGranted},
      {v1::TENANT_ERROR_PERMISSION_NOT_GIVEN, Error::kPermissionNotGiven},
      {v1::TENANT_ERROR_PERMISSION_NOT_GRANTED, Error::kPermissionNotGranted},
  };
  const auto* found = std::ranges::find(kErrors, error, &std::pair<v1::TenantError, Error>::first);
  return found == std::end(kErrors) ? std::nullopt : std::optional(found->second);
}

}  // namespace

absl::Status Member::CheckAvailable(TimePoint now, bool requires_leader) const {
  const bool is_available =
      has_caught_up && !freshness.is_superseded && !(requires_leader && freshness.is_stale(now));
  return is_available ? absl::OkStatus() : ToStatus(Error::kNoLeader);
}

etcdserverpb::ResponseHeader Member::MakeHeader(TenantId tenant, tenants::Revision revision) const {
  etcdserverpb::ResponseHeader header;
  // With the generation in it, a client forgets the terms that it has seen before a restore.
  header.set_cluster_id(tenants::HashNumbers({tenant.value(), config.generation}));
  header.set_member_id(IdOf(config.node_id));
  header.set_revision(revision.value());
  header.set_raft_term(std::max(leader.epoch, view.provenance.last_epoch).value());
  return header;
}

void Member::AppendHeader(TenantId tenant, tenants::Revision revision, std::string& out) const {
  wire::AppendBytes(1, MakeHeader(tenant, revision).SerializeAsString(), out);
}

uint64_t Member::IdOf(NodeId node) const {
  constexpr uint64_t kPrefix = 0x6b76;  // "kv"
  // At level 12, members of 0.7.0 can be in the cluster, and all must report the same ids.
  return kPrefix << (view.has_tenant_protection ? 32U : 48U) | static_cast<uint32_t>(node.value());
}

absl::Status ToStatus(v1::TenantError error) {
  switch (error) {
    case v1::TENANT_ERROR_NONE:
      return absl::OkStatus();
    case v1::TENANT_ERROR_NOT_SERVING:
      return ToStatus(Error::kNoLeader);
    case v1::TENANT_ERROR_DENIED:
      return ToStatus(Error::kPermissionDenied);
    case v1::TENANT_ERROR_KEY_NOT_FOUND:
      return ToStatus(Error::kKeyNotFound);
    case v1::TENANT_ERROR_LEASE_NOT_FOUND:
      return ToStatus(Error::kLeaseNotFound);
    case v1::TENANT_ERROR_LEASE_EXISTS:
      return ToStatus(Error::kLeaseExists);
    case v1::TENANT_ERROR_COMPACTED:
      return ToStatus(Error::kCompacted);
    case v1::TENANT_ERROR_FUTURE_REVISION:
      return ToStatus(Error::kFutureRevision);
    case v1::TENANT_ERROR_NO_SPACE:
      return ToStatus(Error::kNoSpace);
    case v1::TENANT_ERROR_TOO_LARGE:
      return ToStatus(Error::kRequestTooLarge);
    case v1::TENANT_ERROR_DUPLICATE_KEY:
      return ToStatus(Error::kDuplicateKey);
    case v1::TENANT_ERROR_TOO_MANY_COMPARED_KEYS:
      return absl::InvalidArgumentError(fmt::format(
          "kvorum: one transaction can compare at most {} keys; use smaller ranges or fewer leases",
          tenants::kComparisonAllowance / tenants::kWorkOfItem));
    case v1::TENANT_ERROR_TOO_MANY_LEASES:
      return absl::ResourceExhaustedError(
          "kvorum: the tenant or the cluster has reached its limit of leases; revoke some, or run "
          "`kvorumctl tenant alter`");
    case v1::TENANT_ERROR_SHARED_PORT:
      return absl::FailedPreconditionError(
          "kvorum: users and roles need a port that the tenant does not share; run `kvorumctl "
          "tenant alter NAME --port PORT`, or use `kvorumctl tenant bind`");
    case v1::TENANT_ERROR_CONTROLLER_OPEN:
      return absl::FailedPreconditionError(
          "kvorum: the tenant cannot have users, because a controller's other ports would show its "
          "data without a login; the controllers need TLS and `authorization = \"on\"`, or "
          "`trusted-network = true`");
    case v1::TENANT_ERROR_TOO_MANY_USERS:
      return absl::ResourceExhaustedError(std::string("kvorum: ") + tenants::kUserLimitsText);
    default:
      if (const std::optional<Error> known = AuthErrorOf(error)) {
        return ToStatus(*known);
      }
      return absl::UnknownError(fmt::format("kvorum: the leader refused the request with code {}",
                                            static_cast<int>(error)));
  }
}

}  // namespace kvorum::etcd
