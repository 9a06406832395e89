#pragma once

#include <string_view>

#include "server/admin/inventory.h"
#include "server/metadata/metadata_image.h"
#include "server/runtime/publish_runner.h"

namespace kvorum {

// The web UI's lists of clients, which never contain the value of an entry. The first three take
// the parameter `from` and have pages like those of Inventory. Any thread may call them.

Inventory::Result ListSessionsPage(const MetadataImage& image, std::string_view query,
                                   const InventoryLimits& limits = {});
Inventory::Result ListLocksPage(const MetadataImage& image, std::string_view query,
                                const InventoryLimits& limits = {});
// Also returns the use and the limits of the whole store.
Inventory::Result ListNamespacesPage(const MetadataImage& image, std::string_view query,
                                     const InventoryLimits& limits = {});
// Lists one page of this controller's subscribers, the slowest first. Blocks for up to a second.
Inventory::Result ListSubscribersPage(PublishRunner& publisher, std::string_view query);

}  // namespace kvorum
