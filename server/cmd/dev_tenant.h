#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/config/config_loader.h"

// The parts of `kvorumd dev --etcd`.
namespace kvorum {

// Turns on the etcd listener, on loopback and etcd's usual port unless etcd-listener is set.
// Returns INVALID_REQUEST if other settings conflict with that.
absl::Status EnableDevEtcd(LoadedConfig& loaded);

// Creates the tenant "dev" for anonymous clients through the running `nodes`, unless an earlier run
// did. Returns the text that tells the user how to try it, or why it is missing.
std::string CreateDevTenant(const std::vector<ServerConfig>& nodes);

}  // namespace kvorum
