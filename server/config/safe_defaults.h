#pragma once

#include <span>

#include "absl/status/status.h"
#include "server/config/config_loader.h"

namespace kvorum {

// Chooses the hosts of client-listener and controller-listener if they are unset. Such a listener
// binds loopback, unless its advertised address is set or TLS is required.
void ChooseUnsetListeners(LoadedConfig& loaded);

// Fails if a listener binds loopback only because it is unset, although one of `controllers` or of
// quorum-bootstrap-servers has another address. The error has the lines to add.
absl::Status CheckListenersReach(const ServerConfig& config, std::span<const HostPort> controllers);

// Fails if TLS is required and `authorization` is unset.
absl::Status CheckAuthorizationIsSet(const LoadedConfig& loaded);

// Returns true if untrusted callers may be able to read all data from the gRPC listeners.
bool IsExposed(const ServerConfig& config);

}  // namespace kvorum
