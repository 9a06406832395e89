#pragma once

#include <string>

#include "server/config/server_config.h"
#include "server/observability/metric_snapshot.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// What an operator must hear of a node that others reach without a certificate; empty: nothing.
std::string OpenDoorWarning(const ServerConfig& config);

// The share of /metrics. Any thread.
void AddSecurity(const rpc::Security& security, MetricSnapshot& page);

// How the connections of a node with these settings are protected.
rpc::Security::Options SecurityOptionsOf(const ServerConfig& config);

}  // namespace kvorum
