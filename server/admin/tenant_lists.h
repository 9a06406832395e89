#pragma once

#include <string_view>

#include "server/admin/inventory.h"
#include "server/metadata/metadata_image.h"

namespace kvorum {

// The web UI's views of tenants, which never contain a key, a value or a secret. Any thread may
// call them.

// Takes the parameter `from`, and has pages like those of Inventory.
Inventory::Result ListTenantsPage(const MetadataImage& image, std::string_view query,
                                  const InventoryLimits& limits = {});
// Takes the parameter `name`, and also returns the tenant's bindings.
Inventory::Result DescribeTenantPage(const MetadataImage& image, std::string_view query);

// Adds what the first page shows: the store's use and limits, and the numbers of sessions and
// tenants. With full access, it also adds the first tenants.
JsonObject AddStoreSummary(JsonObject json, const MetadataImage& image, InventoryAccess access);

}  // namespace kvorum
