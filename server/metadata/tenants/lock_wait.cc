#include "server/metadata/tenants/lock_wait.h"

#include <algorithm>

#include "server/base/mutants.h"

namespace kvorum::tenants {
namespace {

bool IsUnwritten(const Tenant& tenant) {
  return tenant.keyspace.empty() && tenant.keyspace.revision() <= Revision(1);
}

}  // namespace

bool AwaitsBackup(const Tenant& tenant) {
  return tenant.settings->state() == v1::TENANT_STATE_CLEARING && IsUnwritten(tenant);
}

std::chrono::seconds LockWaitOf(const Tenant& tenant, uint64_t generation) {
  KVORUM_MUTANT(RestoreEndsLocksAtOnce, return {});
  const v1::TenantState state = tenant.settings->state();
  // A lost history can have granted other leases, and given a lock to any of the known ones.
  const bool has_lost_writes = tenant.settings->generation() != generation || AwaitsBackup(tenant);
  if (state == v1::TENANT_STATE_DELETING ||
      ((state == v1::TENANT_STATE_IMPORTING || tenant.settings->is_unused_import()) &&
       !has_lost_writes)) {
    return {};
  }
  int64_t longest = has_lost_writes ? tenant.longest_lease_seconds : 0;
  for (const auto& [id, lease] : tenant.keyspace.leases()) {
    if (lease.ttl_seconds <= kLongestLockSeconds && (has_lost_writes || !lease.keys.empty())) {
      longest = std::max(longest, lease.ttl_seconds);
    }
  }
  return std::chrono::seconds(longest);
}

std::chrono::seconds LockWaitOfImport(const Tenant* tenant, uint64_t generation,
                                      const v1::ImportTenantRequest& request) {
  if (request.begin().lock_holders_stopped()) {
    return {};
  }
  std::chrono::seconds of_file{};
  for (const int64_t ttl : request.begin().lease_seconds()) {
    of_file = std::max(of_file, std::chrono::seconds(ttl > kLongestLockSeconds ? 0 : ttl));
  }
  if (tenant == nullptr) {
    return of_file;
  }
  // The tenant that the backup describes may have been deleted, and created again by hand.
  const bool is_new =
      IsUnwritten(*tenant) && tenant->settings->state() != v1::TENANT_STATE_IMPORTING;
  const std::chrono::seconds of_tenant = LockWaitOf(*tenant, generation);
  return is_new ? std::max(of_tenant, of_file) : of_tenant;
}

bool HasTenantOfOtherGeneration(const TenantsImage& image, uint64_t generation) {
  for (const auto& [id, tenant] : image.by_id) {
    if (tenant->settings->generation() != generation) {
      return true;
    }
  }
  return false;
}

int64_t CountLongerLeases(const Keyspace& keyspace) {
  int64_t count = 0;
  for (const auto& [id, lease] : keyspace.leases()) {
    count += lease.ttl_seconds > kLongestLockSeconds && !lease.keys.empty() ? 1 : 0;
  }
  return count;
}

}  // namespace kvorum::tenants
