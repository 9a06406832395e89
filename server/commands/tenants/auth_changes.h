#pragma once

#include "kvorum/v1/tenant_write.pb.h"
#include "server/commands/tenants/tenant_writes.h"
#include "server/metadata/metadata_image.h"

namespace kvorum::tenants {

// Decides a change through the Auth service, with etcd's errors in etcd's order.
// REQUIRES: the caller has the root role.
WriteDecision DecideAuthChange(const MetadataImage& image, const Tenant& tenant,
                               const v1::TenantWrite& write);

}  // namespace kvorum::tenants
