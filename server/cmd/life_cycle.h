#pragma once

#include <functional>
#include <memory>
#include <string>

#include "server/bootstrap/first_state_source.h"
#include "server/config/config_loader.h"
#include "server/rpc/transport/security.h"

namespace kvorum {

// The parts of a controller that a command provides.
struct ControllerParts {
  std::shared_ptr<rpc::Security> security;
  // Called before each phase, after the source of the previous one was released.
  std::function<absl::StatusOr<std::shared_ptr<FirstStateSource>>()> next_source;
};

// Returns the parts of a controller that has only Kvorum's own data directory. `config` must
// outlive them.
absl::StatusOr<ControllerParts> OpenDataDirectory(const ServerConfig& config);

// Runs one controller until it is stopped, and returns the exit code. It alternates between waiting
// for a cluster and serving as its member. `open` is called once the process and `settings` are
// prepared, and `greet` once it serves. Its result is printed after the line that announces
// readiness.
int RunController(LoadedConfig& settings,
                  const std::function<absl::StatusOr<ControllerParts>(const ServerConfig&)>& open =
                      OpenDataDirectory,
                  const std::function<std::string()>& greet = nullptr);

}  // namespace kvorum
