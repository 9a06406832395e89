#include "server/cmd/run.h"

#include <fmt/format.h>
#include <poll.h>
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
#include "server/bootstrap/bootstrap.h"
#include "server/bootstrap/claim_waiter.h"
#include "server/bootstrap/join.h"
#include "server/bootstrap/observer_join.h"
#include "server/cmd/print.h"
#include "server/cmd/process.h"
#include "server/cmd/signal_waiter.h"
#include "server/daemon/service_manager.h"
#include "server/offline/format.h"

namespace kvorum {
namespace {

constexpr int32_t kDevNodeId = 1;

// Between two rounds of asking the controllers.
constexpr std::chrono::milliseconds kJoinPause{200};

constexpr std::chrono::hours kBetweenWarnings{24};

// A node that belongs to no cluster yet, until it is told one: nullopt. Otherwise the process ends,
// with this exit code.
std::optional<int> WaitForCluster(const ServerConfig& config,
                                  const std::shared_ptr<rpc::Security>& security,
                                  const SignalWaiter& signals) {
  const auto bootstrap =
      Bootstrap::Start(config, security, [] { SignalWaiter::Raise(SignalWaiter::kInitialized); });
  if (!bootstrap.ok()) {
    PrintError(std::string(bootstrap.status().message()));
    return absl::IsUnavailable(bootstrap.status()) ? kExitPortTaken
                                                   : DirectoryExitCode(bootstrap.status());
  }
  Announce("kvorumd waiting " + (*bootstrap)->Text());
  LogWarning(
      "node",
      "{} is empty, so this node belongs to no cluster and cannot serve requests. For a new "
      "cluster run `kvorumctl cluster init`; to join one, `kvorumctl quorum add-voter`. If the "
      "node had data, mount its disk; if the disk is lost, run `kvorumctl quorum replace-disk`",
      config.data_dir);
  while (!(*bootstrap)->is_initialized()) {
    const int signal = signals.Wait();
    if (signal == SIGTERM || signal == SIGINT) {
      (*bootstrap)->Stop();
      return kExitOk;
    }
    LogInfo("node", "waiting to be initialized: {}", (*bootstrap)->Text());
  }
  (*bootstrap)->Stop();
  return std::nullopt;
}

// A node whose disk may not vote yet, until it may: nullopt. Otherwise the process ends, with this
// exit code.
std::optional<int> WaitForBirth(const ServerConfig& config, const MetaProperties& properties,
                                const std::shared_ptr<rpc::Security>& security,
                                const SignalWaiter& signals) {
  const auto wait = ClaimWaiter::Start(config, properties, security,
                                       [] { SignalWaiter::Raise(SignalWaiter::kInitialized); });
  if (!wait.ok()) {
    PrintError(std::string(wait.status().message()));
    return absl::IsUnavailable(wait.status()) ? kExitPortTaken : kExitBadDirectory;
  }
  // It listens, and whoever starts the others only after this line must not wait for ever.
  Announce("kvorumd ready " + ListenersText(config, properties.node_id));
  while (!(*wait)->is_born() && !(*wait)->has_joined()) {
    const auto pause = std::chrono::ceil<std::chrono::milliseconds>((*wait)->AskAgain());
    const int signal = signals.WaitFor(pause);
    if (signal == SIGTERM || signal == SIGINT) {
      (*wait)->Stop();
      return kExitOk;
    }
  }
  (*wait)->Stop();
  // What said that it is born may be pending still; to the node it would mean something else.
  if (const int signal = signals.WaitFor(std::chrono::milliseconds::zero());
      signal == SIGTERM || signal == SIGINT) {
    return kExitOk;
  }
  if ((*wait)->is_born()) {
    LogInfo("node", "node={} identity confirmed by the other controllers", properties.node_id);
  }
  return std::nullopt;
}

// An observer that has no directory yet, until a controller has told it what it follows: nullopt.
// Otherwise the process ends, with this exit code.
std::optional<int> JoinAsObserver(const ServerConfig& config,
                                  const std::shared_ptr<rpc::Security>& security,
                                  const SignalWaiter& signals) {
  const auto fail = [](const absl::Status& status) {
    PrintError(std::string(status.message()));
    return DirectoryExitCode(status);
  };
  const auto join = ObserverJoin::Start(config, security);
  if (!join.ok()) {
    return fail(join.status());
  }
  Announce("kvorumd waiting " + (*join)->Text());
  std::string logged;
  while (true) {
    const absl::Status status = (*join)->Try();
    if (status.ok()) {
      return std::nullopt;
    }
    if (!absl::IsUnavailable(status)) {
      return fail(status);
    }
    if (logged != status.message()) {
      logged = std::string(status.message());
      LogWarning("node", "waiting for a controller: {}", logged);
    }
    if (const int signal = signals.WaitFor(kJoinPause); signal == SIGTERM || signal == SIGINT) {
      return kExitOk;
    }
  }
}

// `daemon`: a Daemon or a DevCluster.
template <typename Served>
int ServeUntilStopped(Served& daemon, const ServerConfig& config, const SignalWaiter& signals) {
  while (true) {
    const int signal = signals.WaitFor(kBetweenWarnings);
    if (signal == SIGTERM || signal == SIGINT) {
      break;
    }
    if (signal == 0) {
      WarnIfOpen(config);
    } else {
      daemon.LogState();
    }
  }
  return StopServing([&daemon] { return daemon.Shutdown(); });
}

// `greeting` is printed once the daemon listens.
int Serve(LoadedConfig loaded, const std::string& greeting) {
  SignalWaiter signals(StopLimitOf(loaded.config));
  PrepareProcess(loaded.config);
  ServerConfig config = WithFreePorts(loaded.config);
  loaded.config = config;
  config.as_told = DescribeConfig(loaded);
  const auto opened = rpc::Security::Open(SecurityOptionsOf(config));
  if (!opened.ok()) {
    PrintError(MessageOf(opened.status()));
    return kExitUsage;
  }
  const std::shared_ptr<rpc::Security>& security = *opened;
  signals.OnHangup([&security] { security->Reload(); });
  WarnIfOpen(config);
  if (MustWaitForCluster(config)) {
    if (const std::optional<int> exit_code = WaitForCluster(config, security, signals)) {
      return *exit_code;
    }
  }
  if (MustJoinAsObserver(config)) {
    if (const std::optional<int> exit_code = JoinAsObserver(config, security, signals)) {
      return *exit_code;
    }
  }
  absl::StatusOr<MetaProperties> properties = Identify(config);
  const bool must_be_born = properties.ok() && MustWaitForBirth(config, *properties);
  if (must_be_born) {
    if (const std::optional<int> exit_code = WaitForBirth(config, *properties, security, signals)) {
      return *exit_code;
    }
    properties = Identify(config);  // another one, if it was told to join
  }
  if (!properties.ok()) {
    PrintError(std::string(properties.status().message()));
    return kExitBadDirectory;
  }
  const Daemon::StartResult started = [&] {
    const LongStart verifying;
    return Daemon::Start(config, *properties, security);
  }();
  if (started.daemon == nullptr) {
    PrintError(std::string(started.status.message()));
    return started.exit_code;
  }
  Daemon& daemon = *started.daemon;
  if (!must_be_born) {
    Announce("kvorumd ready " + daemon.Describe());
  }
  if (!greeting.empty()) {
    PrintLine(greeting);
  }
  return ServeUntilStopped(daemon, config, signals);
}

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

std::string DevDataText(const ServerConfig& config, bool is_temporary) {
  return fmt::format("Data: {}{}. Stop with Ctrl-C.\n", config.data_dir,
                     is_temporary ? " (removed at the end; --data-dir keeps it)" : "");
}

std::string DevGreeting(const ServerConfig& config, bool is_temporary) {
  return fmt::format(
      "\nOne controller, for development. Try in another terminal:\n"
      "  kvorumctl --endpoints {0} status\n"
      "  kvorumctl --endpoints {0} entry put greeting hello\n"
      "  kvorumctl --endpoints {0} watch\n"
      "With a broker, demo_broker --id 1 --endpoints {0}, also: topic create orders --partitions "
      "3\n{1}",
      FromThisMachine(config.client_listener).ToString(), DevDataText(config, is_temporary));
}

int ServeDevCluster(const LoadedConfig& loaded, const DevOptions& options, bool is_temporary) {
  const SignalWaiter signals(StopLimitOf(loaded.config));
  PrepareProcess(loaded.config);
  WarnIfOpen(loaded.config);
  DevCluster cluster(loaded, options);
  if (const int exit_code = cluster.Start(); exit_code != kExitOk) {
    if (!cluster.Shutdown()) {
      std::_Exit(exit_code);  // its threads still run: nothing may be destroyed under them
    }
    return exit_code;
  }
  Announce(fmt::format("kvorumd ready nodes={} clients={}", options.controller_count,
                       cluster.Endpoints()));
  const std::optional<int64_t>& seed = options.trouble_seed;
  PrintLine(fmt::format(
      "\n{} controllers{}:\n{}Try in another terminal:\n  export KVORUM_ENDPOINTS={}\n  {}\n{}",
      options.controller_count,
      seed ? fmt::format(" with fault injection, seed {}", *seed) : ", for development",
      cluster.Describe(), cluster.Endpoints(),
      seed ? "kvorumctl broker check --id 7 -- demo_broker --id 7" : "kvorumctl status",
      DevDataText(loaded.config, is_temporary)));
  cluster.BeginTrouble([](const std::string& line) {
    // A script may read the first line alone: its full pipe must not end the trouble.
    if (pollfd out{.fd = STDOUT_FILENO, .events = POLLOUT}; ::poll(&out, 1, 0) > 0) {
      PrintLine("trouble: " + line);
    }
  });
  return ServeUntilStopped(cluster, loaded.config, signals);
}

}  // namespace

int Run(const LoadedConfig& loaded) {
  StartLog(loaded);
  if (loaded.config.data_dir.empty()) {
    PrintError("data-dir is not set; name the directory of this node, or try `kvorumd dev`");
    return kExitUsage;
  }
  return Serve(loaded, "");
}

int RunDev(const LoadedConfig& asked, const DevOptions& options) {
  StartLog(asked);
  LoadedConfig loaded = asked;
  ServerConfig& config = loaded.config;
  if (config.observer) {
    PrintError("`dev` runs its own quorum and cannot be an observer; unset observer");
    return kExitUsage;
  }
  if (const absl::Status status = ValidateDevOptions(options, config); !status.ok()) {
    PrintError(MessageOf(status));
    return kExitUsage;
  }
  // Nothing of a development controller is reachable from outside unless asked for.
  for (const auto& [key, listener] : {std::pair{"client-listener", &config.client_listener},
                                      {"controller-listener", &config.controller_listener}}) {
    if (!loaded.sources.contains(key)) {
      listener->host = "127.0.0.1";
    }
  }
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
  const std::string greeting = DevGreeting(config, temporary != nullptr);
  return Serve(std::move(loaded), greeting);
}

}  // namespace kvorum
