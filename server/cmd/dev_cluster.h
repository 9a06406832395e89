#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/config/config_loader.h"
#include "server/daemon/daemon.h"
#include "server/faults/fault_plan.h"

namespace kvorum {

namespace trouble {
class FaultInjector;
}

inline constexpr char kDevClusterId[] = "dev";
inline constexpr int32_t kMaxDevControllers = 7;

// The flags that `kvorumd dev` alone has. They are no settings, so that no file and no variable can
// bring trouble to `kvorumd run`.
struct DevOptions {
  int32_t controller_count = 1;
  std::optional<int64_t> trouble_seed;
  std::set<trouble::Kind> trouble_kinds;
};

// INVALID_REQUEST if the options do not fit each other, the settings, or what `data-dir` holds.
absl::Status ValidateDevOptions(const DevOptions& options, const ServerConfig& config);

// Where a client on this machine reaches `listener`.
HostPort FromThisMachine(HostPort listener);

// Several controllers in one process. Node N lives in the folder node-N of `data-dir`, and listens
// 10 * (N - 1) ports above the configured ones. Owned by `dev`; main thread.
class DevCluster {
 public:
  // REQUIRES: ValidateDevOptions; `data-dir` is set.
  DevCluster(LoadedConfig loaded, DevOptions options);
  ~DevCluster();
  DevCluster(const DevCluster&) = delete;
  DevCluster& operator=(const DevCluster&) = delete;

  // Formats what is not formatted, and starts all. Says what is wrong; returns the exit code.
  // Shutdown must follow in any case.
  int Start();
  // Does nothing without a seed. `print` gets a line for each step, on another thread.
  void BeginTrouble(std::function<void(const std::string&)> print);

  std::string Endpoints() const;  // for clients: "127.0.0.1:7400,127.0.0.1:7410"
  std::string Describe() const;   // a line for each node

  // As those of Daemon.
  void LogState();
  bool Shutdown();

 private:
  // A free port, which stays this process's also while nothing listens on it. 0: there is none.
  uint16_t ReservePort();
  ServerConfig ConfigOf(int32_t node_id);
  absl::Status FormatNodes();
  // Moves the listeners of `nodes` to hidden ports, and puts the troublemaker on theirs.
  absl::Status HideBehindTrouble(std::vector<ServerConfig>& nodes);

  const LoadedConfig loaded_;
  const DevOptions options_;
  std::vector<int> reserving_sockets_;
  std::vector<ServerConfig> nodes_;  // with the ports that others know
  std::vector<std::unique_ptr<Daemon>> daemons_;
  std::unique_ptr<trouble::FaultInjector> fault_injector_;
};

}  // namespace kvorum
