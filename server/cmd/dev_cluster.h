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

namespace faults {
class FaultInjector;
}

inline constexpr char kDevClusterId[] = "dev";
inline constexpr int32_t kMaxDevControllers = 7;

// The flags that only `kvorumd dev` has. They are not settings, so that no file or environment
// variable can enable fault injection in `kvorumd run`.
struct DevOptions {
  int32_t controller_count = 1;
  std::optional<int64_t> trouble_seed;
  std::set<faults::Kind> trouble_kinds;
  bool serves_etcd = false;
};

// Returns INVALID_REQUEST if the options conflict with each other, the settings or the contents of
// `data-dir`.
absl::Status ValidateDevOptions(const DevOptions& options, const ServerConfig& config);

// Returns the address at which a local client reaches `listener`.
HostPort FromThisMachine(HostPort listener);

// Runs several controllers in one process. Node N uses the subdirectory node-N of `data-dir`, and
// listens 10 * (N - 1) ports above the configured ones. Owned by `dev` and used on the main thread.
class DevCluster {
 public:
  // REQUIRES: ValidateDevOptions; `data-dir` is set.
  DevCluster(LoadedConfig loaded, DevOptions options);
  ~DevCluster();
  DevCluster(const DevCluster&) = delete;
  DevCluster& operator=(const DevCluster&) = delete;

  // Formats the nodes if needed and starts them. Prints any error and returns the exit code. Call
  // Shutdown() afterwards even if it fails.
  int Start();
  // Starts fault injection if there is a seed. `print` receives a line for each step, on another
  // thread.
  void BeginTrouble(std::function<void(const std::string&)> print);

  std::string Endpoints() const;  // for clients: "127.0.0.1:7400,127.0.0.1:7410"
  std::string Describe() const;   // a line for each node
  // Returns the settings with which the nodes listen, behind any fault injection.
  const std::vector<ServerConfig>& running() const { return running_; }

  // These call the Daemon methods of the same name on every node.
  void LogState();
  bool Shutdown();

 private:
  ServerConfig ConfigOf(int32_t node_id) const;
  absl::Status FormatNodes();
  // Moves the listeners of `nodes` to hidden ports, and puts the fault injector on the public ones.
  absl::Status HideBehindTrouble(std::vector<ServerConfig>& nodes);

  const LoadedConfig loaded_;
  const DevOptions options_;
  std::vector<ServerConfig> nodes_;  // with the public ports
  std::vector<ServerConfig> running_;
  std::vector<std::unique_ptr<Daemon>> daemons_;
  std::unique_ptr<faults::FaultInjector> fault_injector_;
};

}  // namespace kvorum
