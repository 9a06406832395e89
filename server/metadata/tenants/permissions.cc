#include "server/metadata/tenants/permissions.h"

#include <algorithm>
#include <set>
#include <string>

#include "server/base/mutants.h"
#include "server/metadata/acls/caller.h"

namespace kvorum::tenants {
namespace {

// Also collects the leases that the transaction attaches keys to.
// NOLINTNEXTLINE(misc-no-recursion): the depth of a transaction is limited.
bool CoversChanges(const KeySet& permitted, const v1::TenantTransaction& transaction,
                   std::set<LeaseId>& leases) {
  for (const auto* branch : {&transaction.success(), &transaction.failure()}) {
    for (const v1::TenantTransaction::Operation& operation : *branch) {
      bool is_covered = true;
      if (operation.has_put()) {
        is_covered = permitted.Covers(KeyRange{operation.put().key(), ""});
        leases.insert(LeaseId(operation.put().lease()));
      } else if (operation.has_deletion()) {
        const v1::TenantTransaction::Deletion& range = operation.deletion();
        is_covered = permitted.Covers(KeyRange{range.key(), range.range_end()});
      } else if (operation.has_transaction()) {
        is_covered = CoversChanges(permitted, operation.transaction(), leases);
      }
      if (!is_covered) {
        return false;
      }
    }
  }
  return true;
}

bool CoversLeases(const KeySet& permitted, const Keyspace& keyspace,
                  const std::set<LeaseId>& leases, Work& work) {
  for (const LeaseId lease : leases) {
    work += WorkOfCovering(permitted, keyspace.leases().Find(lease));
  }
  return work <= kComparisonAllowance && std::ranges::all_of(leases, [&](LeaseId lease) {
           return CoversLease(permitted, keyspace, lease);
         });
}

bool IsTransactionPermitted(const User& user, const Keyspace& keyspace,
                            const v1::TenantWrite& write, Work& work) {
  work += write.reads().ranges_size() * kWorkOfItem;
  if (!user.reads.has_all_keys() &&
      !(write.has_reads() && CoversReads(user.reads, write.reads()))) {
    return false;
  }
  if (user.writes.has_all_keys()) {
    return true;
  }
  // The end of a lease deletes its keys, so a user can share one only with keys that it may write.
  std::set<LeaseId> leases;
  return CoversChanges(user.writes, write.transaction(), leases) &&
         CoversLeases(user.writes, keyspace, leases, work);
}

}  // namespace

bool IsBlockedPrincipal(const AclsImage& acls, std::string_view principal) {
  return !acls.block_states.empty() && acls.IsBlocked(Caller{std::string(principal), ""});
}

v1::TenantError CheckAccess(const AclsImage& acls, const Tenant* tenant, uint64_t generation,
                            std::string_view principal, bool writes, uint64_t password_version) {
  const User* user = tenant == nullptr ? nullptr : tenant->users->Find(principal);
  if (password_version != 0 && (user == nullptr || user->password_version != password_version)) {
    return v1::TENANT_ERROR_STALE_LOGIN;
  }
  if (user == nullptr || (writes && user->is_read_only()) || IsBlockedPrincipal(acls, principal)) {
    return v1::TENANT_ERROR_DENIED;
  }
  return tenant->Serves(generation) ? v1::TENANT_ERROR_NONE : v1::TENANT_ERROR_NOT_SERVING;
}

bool IsRouteCurrent(const Tenant& tenant, const v1::TenantRoute& route) {
  KVORUM_MUTANT(LeaderIgnoresPort, return true);
  return IsServedOn(tenant, route.port()) &&
         (route.requires_certificate() || !tenant.settings->requires_certificate());
}

bool CoversReads(const KeySet& permitted, const v1::TenantReads& reads) {
  return std::ranges::all_of(reads.ranges(), [&](const v1::TenantReads::Range& range) {
    return permitted.Covers(KeyRange{range.key(), range.range_end()});
  });
}

bool CoversLease(const KeySet& permitted, const Keyspace& keyspace, LeaseId lease) {
  const Lease* found = keyspace.leases().Find(lease);
  return found == nullptr || permitted.CoversKeysOf(*found);
}

Work WorkOfCovering(const KeySet& permitted, const Lease* lease) {
  return std::min(permitted.range_count(), lease == nullptr ? 0 : lease->keys.size()) *
         kWorkOfSearch;
}

bool IsPermitted(const User& user, const Keyspace& keyspace, const v1::TenantWrite& write,
                 Work& work) {
  switch (write.command_case()) {
    case v1::TenantWrite::kTransaction:
      return IsTransactionPermitted(user, keyspace, write, work);
    case v1::TenantWrite::kCompactRevision:
      return user.can_maintain() && user.writes.has_all_keys();
    case v1::TenantWrite::kGrant:
      return true;
    case v1::TenantWrite::kRevokeLease:
      return CoversLeases(user.writes, keyspace, {LeaseId(write.revoke_lease())}, work);
    default:
      return user.is_root;
  }
}

}  // namespace kvorum::tenants
