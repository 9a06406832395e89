#pragma once

#include <chrono>
#include <cstdint>

#include "kvorum/v1/tenant.pb.h"
#include "server/metadata/tenants/tenant.h"

// The holder of an etcd lock notices the loss of its lease only after the lease's time to live. A
// restored tenant must not serve before that (metadata rule N12).
namespace kvorum::tenants {

// Longer leases are not taken for locks, so that Kubernetes' events of an hour cause no wait.
inline constexpr int64_t kLongestLockSeconds = 300;

// Returns true if the tenant is new, and waits for the leases of the backup that is being imported.
bool AwaitsBackup(const Tenant& tenant);

// Returns for how long a client can assume that it holds a lock of a tenant that stops serving, or
// that has not served in this generation. It takes O(leases).
std::chrono::seconds LockWaitOf(const Tenant& tenant, uint64_t generation);

// The same for the first step of an import. `tenant` is null if that step creates it again.
std::chrono::seconds LockWaitOfImport(const Tenant* tenant, uint64_t generation,
                                      const v1::ImportTenantRequest& request);

// Returns true if a tenant has not jumped since the last restore or recovery.
bool HasTenantOfOtherGeneration(const TenantsImage& image, uint64_t generation);

// Returns the number of leases with keys that are too long to be waited for.
int64_t CountLongerLeases(const Keyspace& keyspace);

}  // namespace kvorum::tenants
