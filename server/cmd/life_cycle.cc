#include "server/cmd/life_cycle.h"

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "server/admin/security_report.h"
#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/base/log_output.h"
#include "server/bootstrap/empty_directory.h"
#include "server/bootstrap/unconfirmed_directory.h"
#include "server/cmd/level_check.h"
#include "server/cmd/print.h"
#include "server/cmd/process.h"
#include "server/cmd/signal_waiter.h"
#include "server/config/listeners.h"
#include "server/config/safe_defaults.h"
#include "server/daemon/daemon.h"
#include "server/daemon/service_manager.h"
#include "server/net/listening_sockets.h"

namespace kvorum {
namespace {

void WakeMainThread() { SignalWaiter::Raise(SignalWaiter::kWake); }

// A member's listeners are checked later, against the voters in its log.
absl::Status CheckListenersBeforeWaiting(const ServerConfig& config,
                                         const FirstStateSource& source) {
  if (config.loopback_by_default.empty() || !source.is_waiting()) {
    return absl::OkStatus();
  }
  std::vector<HostPort> voters;
  if (const auto properties = ReadMetaProperties(config.data_dir); properties.ok()) {
    for (const InitialVoter& voter : properties->initial_voters) {
      voters.push_back({voter.host, voter.port});
    }
  }
  return CheckListenersReach(config, voters);
}

// Main thread only. Each function that returns an optional returns the exit code if the process
// must end.
class LifeCycle {
 public:
  LifeCycle(const ServerConfig& config, ControllerParts parts, const SignalWaiter& signals)
      : config_(config),
        parts_(std::move(parts)),
        signals_(signals),
        host_(std::make_shared<ControllerHost>(config, parts_.security, WakeMainThread)) {}

  std::optional<int> RunPhase(const std::function<std::string()>& greet) {
    host_->SetSource(nullptr);
    const absl::StatusOr<std::shared_ptr<FirstStateSource>> source = parts_.next_source();
    if (!source.ok()) {
      return FailWith(DirectoryExitCode(source.status()), source.status());
    }
    host_->SetSource(*source);
    ServerConfig config = config_;
    if (const absl::Status status = CheckListenersBeforeWaiting(config, **source); !status.ok()) {
      return FailToStart(status);
    }
    if (const absl::Status status = (*source)->Prepare(config); !status.ok()) {
      return FailToStart(status);
    }
    if (!(*source)->is_waiting()) {
      return Serve(config, greet);
    }
    const absl::Status listening = host_->Listen(config);
    const std::optional<int> exit_code =
        listening.ok() ? Wait() : FailWith(kExitPortTaken, listening);
    host_->StopListening();
    return exit_code;
  }

 private:
  void AnnounceOnce(const std::string& line) {
    if (std::exchange(announced_, line) != line) {
      Announce(line);
    }
  }

  std::optional<int> Wait() {
    FirstStateSource& source = host_->source();
    AnnounceOnce(source.Announcement());
    absl::StatusOr<Duration> delay = Duration::zero();
    const auto step = [&] {
      host_->AcceptRequests();
      if (source.is_waiting()) {
        delay = source.Step();
      }
      return delay.ok() && source.is_waiting() ? std::optional(*delay) : std::nullopt;
    };
    const auto log_state = [this] { LogInfo("node", "waiting: {}", MessageOf(host_->Refusal())); };
    if (WaitForStop(config_, signals_, log_state, step)) {
      return kExitOk;
    }
    return ExitCodeOf(delay.status());
  }

  std::optional<int> Serve(ServerConfig& config, const std::function<std::string()>& greet) {
    const absl::StatusOr<MetaProperties> properties = Identify(config);
    if (!properties.ok()) {
      return FailWith(kExitBadDirectory, properties.status());
    }
    const Daemon::StartResult started = [&] {
      const LongStart verifying;
      if (absl::Status status = CheckStoredLevel(config, *parts_.security); !status.ok()) {
        return Daemon::StartResult{nullptr, std::move(status), kExitBadDirectory};
      }
      return Daemon::Start(config, *properties, host_);
    }();
    if (started.daemon == nullptr) {
      return FailWith(started.exit_code, started.status);
    }
    const std::string greeting = greet == nullptr ? "" : greet();
    AnnounceOnce("kvorumd ready " + started.daemon->Describe());
    if (!greeting.empty()) {
      PrintLine(greeting);
    }
    return ServeAsMember(*started.daemon);
  }

  std::optional<int> ServeAsMember(Daemon& daemon) {
    FirstStateSource& source = host_->source();
    const auto step = [&] {
      const Duration delay = source.Observe(daemon);
      return source.is_waiting() || host_->ReviewRequests() ? std::nullopt : std::optional(delay);
    };
    if (WaitForStop(config_, signals_, [&daemon] { daemon.LogState(); }, step)) {
      ports_.reset();  // clients fail over faster from a closed port
      return StopServing([&daemon] { return daemon.Shutdown(); });
    }
    LogInfo("move", "this controller stops serving, because its cluster has ended or is replaced");
    const auto on_node_stopped = [&] {
      source.OnNodeStopped(daemon);
      host_->AcceptRequests();
    };
    if (!daemon.Shutdown(on_node_stopped)) {
      LogError("move", "the node did not stop in time; start this controller again");
      ExitNow(kExitStorageFailed);  // its threads still run
    }
    return ExitCodeOf(source.OnStorageClosed());
  }

  static std::optional<int> ExitCodeOf(const absl::Status& status) {
    return status.ok() ? std::nullopt : std::optional(FailWith(DirectoryExitCode(status), status));
  }

  const ServerConfig& config_;
  const ControllerParts parts_;
  const SignalWaiter& signals_;
  std::optional<PortKeeper> ports_{std::in_place};
  const std::shared_ptr<ControllerHost> host_;
  std::string announced_;
};

absl::StatusOr<std::shared_ptr<FirstStateSource>> SourceOfDataDirectory(
    const ServerConfig& config, const std::shared_ptr<rpc::Security>& security) {
  const absl::StatusOr<MetaProperties> properties = ReadMetaProperties(config.data_dir);
  if (absl::IsNotFound(properties.status()) && (config.node_id.has_value() || config.observer)) {
    return EmptyDirectory::Open(config, security);
  }
  KVORUM_RETURN_IF_ERROR(properties.status());
  if (NeedsConfirmation(config, *properties)) {
    KVORUM_RETURN_IF_ERROR(ReadIdentity(config).status());
    return UnconfirmedDirectory::Open(config, *properties, security, WakeMainThread);
  }
  return std::make_shared<FormattedDirectory>(config, *properties);
}

}  // namespace

absl::StatusOr<ControllerParts> OpenDataDirectory(const ServerConfig& config) {
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<rpc::Security> security,
                          rpc::Security::Open(SecurityOptionsOf(config)));
  return ControllerParts{security,
                         [&config, security] { return SourceOfDataDirectory(config, security); }};
}

int RunController(LoadedConfig& settings,
                  const std::function<absl::StatusOr<ControllerParts>(const ServerConfig&)>& open,
                  const std::function<std::string()>& greet) {
  ServerConfig& config = settings.config;
  SignalWaiter signals(StopLimitOf(config));
  PrepareProcess(config);
  StartLogQueues();
  config = WithFreePorts(config);
  config.as_told = DescribeConfig(settings);
  absl::StatusOr<ControllerParts> parts = open(config);
  if (!parts.ok()) {
    return FailToStart(parts.status());
  }
  signals.OnHangup([security = parts->security] { security->Reload(); });
  WarnIfOpen(config);
  LifeCycle life(config, *std::move(parts), signals);
  std::optional<int> exit_code;
  while (!exit_code.has_value()) {
    exit_code = life.RunPhase(greet);
  }
  return *exit_code;
}

}  // namespace kvorum
