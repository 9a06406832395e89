#pragma once

#include <cstdint>
#include <string_view>

#include "kvorum/v1/tenant_write.pb.h"
#include "server/metadata/acls/acls_image.h"
#include "server/metadata/tenants/tenant.h"
#include "server/metadata/tenants/work.h"

// The checks of a tenant's permissions, which the members and the leader share.
namespace kvorum::tenants {

bool IsBlockedPrincipal(const AclsImage& acls, std::string_view principal);

// Returns why `principal` cannot use the tenant, or no error. `tenant` can be null.
// `password_version` is that of the call's token, and 0 is not checked.
v1::TenantError CheckAccess(const AclsImage& acls, const Tenant* tenant, uint64_t generation,
                            std::string_view principal, bool writes, uint64_t password_version = 0);

// Returns true if the tenant serves on `port`, which is 0 for the main one.
inline bool IsServedOn(const Tenant& tenant, int32_t port) {
  return port == 0 ? tenant.settings->port() <= 0 : tenant.settings->port() == port;
}

// Returns true if the tenant still accepts the connection on which a member has admitted a call.
bool IsRouteCurrent(const Tenant& tenant, const v1::TenantRoute& route);

// Returns why the leader refuses a TenantWrite or a LeaseQuery, or no error. `tenant` can be null.
template <typename Call>
v1::TenantError CheckForwarded(const AclsImage& acls, const Tenant* tenant, uint64_t generation,
                               const Call& call, bool writes) {
  if (tenant != nullptr && call.has_route() && !IsRouteCurrent(*tenant, call.route())) {
    return v1::TENANT_ERROR_DENIED;
  }
  return CheckAccess(acls, tenant, generation, call.principal(), writes, call.password_version());
}

bool CoversReads(const KeySet& permitted, const v1::TenantReads& reads);
// Returns true if the lease does not exist, or `permitted` has all its keys.
bool CoversLease(const KeySet& permitted, const Keyspace& keyspace, LeaseId lease);
// Returns the most work that CoversLease can take. `lease` can be null.
Work WorkOfCovering(const KeySet& permitted, const Lease* lease);

// Returns true if the user's roles allow `write`. As in etcd, both branches of a transaction count.
// Adds the work of the check to `work`. If that exceeds kComparisonAllowance, it returns false
// without doing the work.
bool IsPermitted(const User& user, const Keyspace& keyspace, const v1::TenantWrite& write,
                 Work& work);

}  // namespace kvorum::tenants
