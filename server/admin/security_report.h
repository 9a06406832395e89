#pragma once

#include <string>

#include "server/config/server_config.h"
#include "server/observability/metric_snapshot.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// Returns a warning if other hosts can reach this node without a certificate, and otherwise an
// empty string.
std::string OpenDoorWarning(const ServerConfig& config);

// Adds the security metrics to `page`. Thread-safe.
void AddSecurity(const rpc::Security& security, MetricSnapshot& page);

// Returns the connection security options for `config`.
rpc::Security::Options SecurityOptionsOf(const ServerConfig& config);

}  // namespace kvorum
