#pragma once

#include "absl/status/status.h"
#include "server/config/server_config.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// Decides whether this release may start on a formatted data directory whose metadata level is
// below the levels that it writes. It fails, without changing the directory, if an earlier release
// still runs the cluster at such a level, or if raising the level would change the meaning of the
// metadata. It returns OK for a directory that cannot be read, because the start reports that.
// Blocks while it reads the directory and asks the other controllers.
absl::Status CheckStoredLevel(const ServerConfig& config, const rpc::Security& security);

}  // namespace kvorum
