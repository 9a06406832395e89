#pragma once

#include <cstdint>

#include "kvorum/v1/record.pb.h"
#include "kvorum/v1/tenant.pb.h"
#include "server/metadata/tenants/tenant.h"

// Derives what a tenant's record needs from the record alone, so that no producer can omit it.
namespace kvorum::controller {

struct Demand {
  TenantId tenant = kNoTenant;  // kNoTenant if the record can add nothing to one
  int64_t memory = 0;           // not yet reduced by MemoryReleasedBy
  bool needs_disk = false;      // false if the record helps to free space
};

Demand DemandOf(const TenantsImage& image, const v1::MetadataRecord& record);

// Returns the memory of the keys and leases that `record` replaces or deletes. Of a large deletion,
// it measures only the first keys. It searches for each key, so call it only if memory is short.
int64_t MemoryReleasedBy(const tenants::Keyspace& keyspace, const v1::MetadataRecord& record);

// Returns the live memory of a tenant at the end of the import that `request` begins.
int64_t MemoryAfterImport(const v1::TenantRecord& settings, const v1::ImportTenantRequest& request);

}  // namespace kvorum::controller
