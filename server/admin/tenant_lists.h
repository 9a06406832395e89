#pragma once

#include <string_view>

#include "kvorum/v1/overview.pb.h"
#include "server/admin/inventory.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The web UI's views of tenants, which never contain a key, a value or a secret. Without full
// access, they have only the names and totals that /metrics also has. Any thread may call them.
// `overview` supplies the leader's findings, and the traffic of the controllers that have answered.

// Takes the parameters `search`, `sort` and `from`, and has pages like those of Inventory.
Inventory::Result ListTenantsPage(const MetadataImage& image,
                                  const v1::GetOverviewResponse& overview, InventoryAccess access,
                                  std::string_view query, const InventoryLimits& limits = {});
// Takes the parameter `name`, and also returns the tenant's members and bindings.
Inventory::Result DescribeTenantPage(const MetadataImage& image,
                                     const v1::GetOverviewResponse& overview,
                                     InventoryAccess access, std::string_view query);

// Adds what the first page shows: the store's use and limits, the numbers of sessions and tenants,
// and the fullest and the busiest tenants. With full access, it also adds the etcd addresses.
JsonObject AddStoreSummary(JsonObject json, const MetadataImage& image,
                           const v1::GetOverviewResponse& overview, InventoryAccess access);

}  // namespace kvorum
