#pragma once

#include <string>
#include <vector>

#include "server/config/host_port.h"
#include "server/config/server_config.h"

namespace kvorum {

// Returns `config` with a free port for each listener whose port is 0.
ServerConfig WithFreePorts(ServerConfig config);

// Return the addresses that this node advertises to clients and to other controllers.
HostPort ClientEndpoint(const ServerConfig& config);
HostPort ControllerEndpoint(const ServerConfig& config);

// Returns the host names under which this node can be reached.
std::vector<std::string> NamesOf(const ServerConfig& config);

}  // namespace kvorum
