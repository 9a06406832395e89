#pragma once

#include "server/admin/cluster_overview.h"
#include "server/admin/inventory.h"
#include "server/config/server_config.h"
#include "server/observability/http_endpoint.h"
#include "server/runtime/node_runner.h"

namespace kvorum {

InventoryAccess InventoryAccessOf(const ServerConfig& config);

// Adds the web UI's routes for topics, brokers and reassignments to `pages`. They read the
// committed image of this controller, outside the node loop. `runner` and `overview` must outlive
// `pages`.
void AddInventoryPages(NodeRunner& runner, ClusterOverview& overview, const ServerConfig& config,
                       HttpEndpoint::Pages& pages);

}  // namespace kvorum
