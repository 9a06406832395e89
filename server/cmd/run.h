#pragma once

#include <string>

#include "server/cmd/dev_cluster.h"
#include "server/config/config_loader.h"
#include "server/daemon/daemon.h"

namespace kvorum {

// `kvorumd run`: serves until SIGTERM or SIGINT; a second one ends the process at once. SIGHUP
// reloads the certificates. Returns the exit code.
int Run(const LoadedConfig& loaded);

// `kvorumd dev`: controllers on loopback that need no preparation. Without `data-dir` in
// `loaded` they live in a temporary directory that is removed at the end. Returns the exit code.
int RunDev(const LoadedConfig& loaded, const DevOptions& options = {});

}  // namespace kvorum
