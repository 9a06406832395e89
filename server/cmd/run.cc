#include "server/cmd/run.h"

#include <fmt/format.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <optional>
#include <system_error>
#include <utility>

#include "server/admin/security_report.h"
#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/base/log_output.h"
#include "server/base/status_macros.h"
#include "server/cmd/dev_tenant.h"
#include "server/cmd/life_cycle.h"
#include "server/cmd/print.h"
#include "server/cmd/process.h"
#include "server/cmd/signal_waiter.h"
#include "server/config/safe_defaults.h"
#include "server/daemon/service_manager.h"
#include "server/offline/format.h"

namespace kvorum {
namespace {

constexpr int32_t kDevNodeId = 1;

// A directory below the system's temporary one, removed at the end.
class TemporaryDirectory {
 public:
  TemporaryDirectory() {
    std::error_code error;
    std::string pattern =
        std::filesystem::temp_directory_path(error).string() + "/kvorum-dev-XXXXXX";
    if (!error && ::mkdtemp(pattern.data()) != nullptr) {
      path_ = pattern;
    }
  }
  ~TemporaryDirectory() {
    std::error_code error;
    if (!path_.empty()) {
      std::filesystem::remove_all(path_, error);
    }
  }
  TemporaryDirectory(const TemporaryDirectory&) = delete;
  TemporaryDirectory& operator=(const TemporaryDirectory&) = delete;

  const std::string& path() const { return path_; }  // empty: it could not be made

 private:
  std::string path_;
};

// Formats `config.data_dir` for a quorum of one, unless it is formatted.
absl::Status FormatForDev(const ServerConfig& config) {
  const absl::StatusOr<MetaProperties> existing = ReadMetaProperties(config.data_dir);
  if (existing.ok() || !absl::IsNotFound(existing.status())) {
    return existing.status();
  }
  const InitialVoter self{{NodeId(kDevNodeId), *Uuid::Parse(RandomId())},
                          config.controller_listener.host,
                          config.controller_listener.port};
  return Format({.data_dir = config.data_dir,
                 .cluster_id = kDevClusterId,
                 .node_id = kDevNodeId,
                 .initial_voters = {self}})
      .status();
}

absl::StatusOr<ControllerParts> OpenWithOwnCertificate(const ServerConfig& config) {
  KVORUM_ASSIGN_OR_RETURN(ControllerParts parts, OpenDataDirectory(config));
  if (const std::string fault = parts.security->FindOwnNameFault(); !fault.empty()) {
    const SecuritySettings& security = config.security;
    return InvalidRequest(fmt::format(
        "the certificate in {} does not name this controller: {}. Use the controller's own "
        "certificate, or adapt controller-principal. If KVORUM_TLS_DIRECTORY is set for kvorumctl, "
        "unset it, because it overrides the settings file",
        security.tls_controller_directory.empty() ? security.tls_directory
                                                  : security.tls_controller_directory,
        fault));
  }
  return parts;
}

std::string DevDataText(const ServerConfig& config, bool is_temporary) {
  return fmt::format("Data: {}{}. Stop with Ctrl-C.\n", config.data_dir,
                     is_temporary ? " (removed at the end; --data-dir keeps it)" : "");
}

std::string DevGreeting(const ServerConfig& config, const std::string& etcd_text,
                        bool is_temporary) {
  return fmt::format(
      "\nOne controller, for development. Try in another terminal:\n"
      "  kvorumctl --endpoints {0} status\n"
      "  kvorumctl --endpoints {0} entry put greeting hello\n"
      "  kvorumctl --endpoints {0} watch\n"
      "With a broker, demo_broker --id 1 --endpoints {0}, also: topic create orders --partitions "
      "3\n{1}{2}",
      FromThisMachine(config.client_listener).ToString(), etcd_text,
      DevDataText(config, is_temporary));
}

int ServeDevCluster(const LoadedConfig& loaded, const DevOptions& options, bool is_temporary) {
  const SignalWaiter signals(StopLimitOf(loaded.config));
  PrepareProcess(loaded.config);
  StartLogQueues();
  WarnIfOpen(loaded.config);
  DevCluster cluster(loaded, options);
  if (const int exit_code = cluster.Start(); exit_code != kExitOk) {
    if (!cluster.Shutdown()) {
      ExitNow(exit_code);  // its threads still run: nothing may be destroyed under them
    }
    return exit_code;
  }
  const std::string etcd_text = options.serves_etcd ? CreateDevTenant(cluster.running()) : "";
  Announce(fmt::format("kvorumd ready nodes={} clients={}", options.controller_count,
                       cluster.Endpoints()));
  const std::optional<int64_t>& seed = options.trouble_seed;
  PrintLine(fmt::format(
      "\n{} controllers{}:\n{}Try in another terminal:\n  export KVORUM_ENDPOINTS={}\n  {}\n{}",
      options.controller_count,
      seed ? fmt::format(" with fault injection, seed {}", *seed) : ", for development",
      cluster.Describe(), cluster.Endpoints(),
      seed ? "kvorumctl broker check --id 7 -- demo_broker --id 7 --epoch-file 7.epoch"
           : "kvorumctl status",
      etcd_text + DevDataText(loaded.config, is_temporary)));
  cluster.BeginTrouble([](const std::string& line) { PrintLine("trouble: " + line); });
  WaitForStop(loaded.config, signals, [&cluster] { cluster.LogState(); });
  return StopServing([&cluster] { return cluster.Shutdown(); });
}

}  // namespace

int Run(const LoadedConfig& loaded) {
  StartLog(loaded);
  if (loaded.config.data_dir.empty()) {
    PrintError("data-dir is not set; name the directory of this node, or try `kvorumd dev`");
    return kExitUsage;
  }
  if (const absl::Status status = CheckAuthorizationIsSet(loaded); !status.ok()) {
    PrintError(MessageOf(status));
    return kExitUsage;
  }
  for (const std::string& name : loaded.config.loopback_by_default) {
    LogInfo("node", "{} is unset, so only this machine can connect to it", name);
  }
  LoadedConfig settings = loaded;
  return RunController(settings, OpenWithOwnCertificate);
}

int RunDev(const LoadedConfig& asked, const DevOptions& options) {
  StartLog(asked);
  LoadedConfig loaded = asked;
  ServerConfig& config = loaded.config;
  if (config.observer) {
    PrintError("`dev` runs its own quorum and cannot be an observer; unset observer");
    return kExitUsage;
  }
  absl::Status validity = options.serves_etcd ? EnableDevEtcd(loaded) : absl::OkStatus();
  validity.Update(ValidateDevOptions(options, config));
  if (!validity.ok()) {
    PrintError(MessageOf(validity));
    return kExitUsage;
  }
  // Nothing of a development controller is reachable from outside unless asked for.
  for (const auto& [key, listener] : {std::pair{"client-listener", &config.client_listener},
                                      {"controller-listener", &config.controller_listener}}) {
    if (!loaded.sources.contains(key)) {
      listener->host = "127.0.0.1";
    }
  }
  config.loopback_by_default.clear();
  if (!loaded.sources.contains("log-level")) {
    config.log_level = LogLevel::kWarning;
  }
  std::unique_ptr<TemporaryDirectory> temporary;
  if (config.data_dir.empty()) {
    temporary = std::make_unique<TemporaryDirectory>();
    config.data_dir = temporary->path();
  }
  if (config.data_dir.empty()) {
    PrintError("cannot create a temporary directory; name one with --data-dir");
    return kExitBadDirectory;
  }
  if (options.controller_count > 1) {
    return ServeDevCluster(loaded, options, temporary != nullptr);
  }
  config = WithFreePorts(config);  // those that are told and written down
  // Formatting starts RocksDB's threads, which must inherit the blocked signals.
  const SignalWaiter blocks_signals(StopLimitOf(config));
  if (const absl::Status status = FormatForDev(config); !status.ok()) {
    PrintError(std::string(status.message()));
    return DirectoryExitCode(status);
  }
  return RunController(loaded, OpenDataDirectory, [&] {
    return DevGreeting(config, options.serves_etcd ? CreateDevTenant({config}) : "",
                       temporary != nullptr);
  });
}

}  // namespace kvorum
