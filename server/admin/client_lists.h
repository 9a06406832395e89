#pragma once

#include <string_view>

#include "server/admin/inventory.h"
#include "server/metadata/metadata_image.h"
#include "server/runtime/publish_runner.h"

namespace kvorum {

// The web UI's lists of clients, which never contain the value of an entry. The first three take
// the parameters `search`, `sort` and `from`, and have pages like those of Inventory. Any thread
// may call these functions.

Inventory::Result ListSessionsPage(const MetadataImage& image, std::string_view query,
                                   const InventoryLimits& limits = {});
Inventory::Result ListLocksPage(const MetadataImage& image, std::string_view query,
                                const InventoryLimits& limits = {});
// Also returns the use and the limits of the whole store.
Inventory::Result ListNamespacesPage(const MetadataImage& image, std::string_view query,
                                     const InventoryLimits& limits = {});

// Takes `id` and `from`. Also lists the session's locks, and the namespaces of its entries.
Inventory::Result DescribeSessionPage(const MetadataImage& image, std::string_view query,
                                      const InventoryLimits& limits = {});
// Takes `namespace`, `key` and `from`. Also lists the waiting sessions, in the order of the queue.
Inventory::Result DescribeLockPage(const MetadataImage& image, std::string_view query,
                                   const InventoryLimits& limits = {});
// Takes `name` and `from`. Also lists the namespace's locks.
Inventory::Result DescribeNamespacePage(const MetadataImage& image, std::string_view query,
                                        const InventoryLimits& limits = {});

// Lists one page of this controller's subscribers, the slowest first. Blocks for up to a second.
Inventory::Result ListSubscribersPage(PublishRunner& publisher, std::string_view query);

}  // namespace kvorum
