#include "server/cmd/life_cycle.h"

#include <chrono>
#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "server/admin/security_report.h"
#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/bootstrap/bootstrap.h"
#include "server/bootstrap/claim_waiter.h"
#include "server/bootstrap/observer_join.h"
#include "server/cmd/print.h"
#include "server/cmd/process.h"
#include "server/cmd/signal_waiter.h"
#include "server/config/listeners.h"
#include "server/daemon/daemon.h"
#include "server/daemon/service_manager.h"
#include "server/kafka/check/preflight.h"
#include "server/kafka/take_over/kraft_controller.h"
#include "server/net/listening_sockets.h"

namespace kvorum {
namespace {

constexpr std::chrono::milliseconds kMoveStepInterval{10};
constexpr std::chrono::milliseconds kJoinInterval{200};

void WakeMainThread() { SignalWaiter::Raise(SignalWaiter::kInitialized); }

// Main thread only. Each function that returns an optional returns the exit code if the process
// must end.
class LifeCycle {
 public:
  LifeCycle(const ServerConfig& config, std::shared_ptr<rpc::Security> security,
            const SignalWaiter& signals)
      : config_(config), security_(std::move(security)), signals_(signals) {}

  int Run(const kafka::ControllerFile* kafka_file, const std::string& greeting) {
    std::optional<int> exit_code =
        kafka_file == nullptr ? std::nullopt : OpenKraftDirectory(*kafka_file);
    ports_.emplace();  // only now, so that it does not keep the port of a trial login
    if (kafka_file == nullptr && MustWaitForCluster(config_)) {
      exit_code = WaitForCluster();
    } else if (kafka_file == nullptr && MustJoinAsObserver(config_)) {
      exit_code = JoinAsObserver();
    }
    for (bool must_wait = kraft_ != nullptr && !kraft_->may_serve(); !exit_code.has_value();
         must_wait = !must_wait) {
      exit_code = must_wait ? WaitForMove() : Serve(greeting);
    }
    if (kraft_ != nullptr) {
      kraft_->StopListening();
    }
    return *exit_code;
  }

 private:
  std::optional<int> OpenKraftDirectory(const kafka::ControllerFile& file) {
    const LongStart importing;
    auto opened = OpenAfterPreflight(file, security_);
    if (const absl::Status status = opened.ok() ? (*opened)->CheckMayWait() : opened.status();
        !status.ok()) {
      return FailWith(absl::IsInvalidArgument(status) ? kExitUsage : DirectoryExitCode(status),
                      status);
    }
    kraft_ = *std::move(opened);
    return std::nullopt;
  }

  std::optional<int> WaitForCluster() {
    const auto bootstrap = Bootstrap::Start(config_, security_, WakeMainThread);
    if (const absl::Status& status = bootstrap.status(); !status.ok()) {
      return FailWith(absl::IsUnavailable(status) ? kExitPortTaken : DirectoryExitCode(status),
                      status);
    }
    Announce("kvorumd waiting " + (*bootstrap)->Text());
    LogWarning(
        "node",
        "{} is empty, so this node belongs to no cluster and cannot serve requests. For a new "
        "cluster run `kvorumctl cluster init`; to join one, `kvorumctl quorum add-voter`. If the "
        "node had data, mount its disk; if the disk is lost, run `kvorumctl quorum replace-disk`",
        config_.data_dir);
    bool is_stopped = false;
    while (!(*bootstrap)->is_initialized() && !(is_stopped = IsStopSignal(signals_.Wait()))) {
      LogInfo("node", "waiting to be initialized: {}", (*bootstrap)->Text());
    }
    (*bootstrap)->Stop();
    return is_stopped ? std::optional<int>(kExitOk) : std::nullopt;
  }

  std::optional<int> JoinAsObserver() {
    const auto join = ObserverJoin::Start(config_, security_);
    if (!join.ok()) {
      return FailWith(DirectoryExitCode(join.status()), join.status());
    }
    Announce("kvorumd waiting " + (*join)->Text());
    for (absl::Status status, logged; !(status = (*join)->Try()).ok();) {
      if (!absl::IsUnavailable(status)) {
        return FailWith(DirectoryExitCode(status), status);
      }
      if (std::exchange(logged, status) != status) {
        LogWarning("node", "waiting for a controller: {}", MessageOf(status));
      }
      if (IsStopSignal(signals_.WaitFor(kJoinInterval))) {
        return kExitOk;
      }
    }
    return std::nullopt;
  }

  std::optional<int> WaitForMove() {
    if (const absl::Status status = kraft_->Listen(); !status.ok()) {
      return FailWith(kExitPortTaken, status);
    }
    Announce("kvorumd waiting " + ListenersText(config_, NodeId(config_.node_id.value_or(-1))));
    do {
      if (IsStopSignal(signals_.WaitFor(kMoveStepInterval))) {
        return kExitOk;
      }
      kraft_->Step();
    } while (!kraft_->may_serve());
    kraft_->StopListening();
    return std::nullopt;
  }

  // Waits until the other voters have confirmed that a formatted directory may vote.
  std::optional<int> WaitForConfirmation(const ServerConfig& config,
                                         const MetaProperties& properties) {
    const auto wait = ClaimWaiter::Start(config, properties, security_, WakeMainThread);
    if (!wait.ok()) {
      return FailWith(absl::IsUnavailable(wait.status()) ? kExitPortTaken : kExitBadDirectory,
                      wait.status());
    }
    Announce("kvorumd ready " + ListenersText(config, properties.node_id));
    bool is_stopped = false;
    while (!is_stopped && !(*wait)->is_born() && !(*wait)->has_joined()) {
      is_stopped = IsStopSignal(
          signals_.WaitFor(std::chrono::ceil<std::chrono::milliseconds>((*wait)->AskAgain())));
    }
    (*wait)->Stop();
    // This also consumes the signal of WakeMainThread, which would make the node log its state.
    if (is_stopped || IsStopSignal(signals_.WaitFor(std::chrono::milliseconds::zero()))) {
      return kExitOk;
    }
    if ((*wait)->is_born()) {
      LogInfo("node", "node={} identity confirmed by the other controllers", properties.node_id);
    }
    return std::nullopt;
  }

  std::optional<int> Serve(const std::string& greeting) {
    ServerConfig config = config_;
    if (const absl::Status status =
            kraft_ == nullptr ? absl::OkStatus() : kraft_->PrepareMember(config);
        !status.ok()) {
      return FailWith(absl::IsInvalidArgument(status) ? kExitUsage : DirectoryExitCode(status),
                      status);
    }
    absl::StatusOr<MetaProperties> properties = Identify(config);
    const bool needs_confirmation = properties.ok() && MustWaitForBirth(config, *properties);
    if (needs_confirmation) {
      if (const std::optional<int> exit_code = WaitForConfirmation(config, *properties)) {
        return exit_code;
      }
      properties = Identify(config);  // it has another identity if it was told to join
    }
    if (!properties.ok()) {
      return FailWith(kExitBadDirectory, properties.status());
    }
    const Daemon::StartResult started = [&] {
      const LongStart verifying;
      return Daemon::Start(config, *properties, security_, kraft_.get());
    }();
    if (started.daemon == nullptr) {
      return FailWith(started.exit_code, started.status);
    }
    if (!needs_confirmation) {
      Announce("kvorumd ready " + started.daemon->Describe());
    }
    if (!greeting.empty()) {
      PrintLine(greeting);
    }
    return ServeAsMember(*started.daemon);
  }

  std::optional<int> ServeAsMember(Daemon& daemon) {
    std::optional<MemberFacts> facts;
    const std::function<bool()> has_ended = [&] {
      facts = daemon.ReadFacts();
      if (!facts.has_value()) {
        return false;
      }
      daemon.SetClaimsVote(kraft_->UpdateVoteClaim(*facts));
      return kraft_->HasEnded(*facts);
    };
    if (WaitForStop(
            config_, signals_, [&daemon] { daemon.LogState(); },
            kraft_ == nullptr ? nullptr : has_ended)) {
      ports_.reset();  // clients fail over faster from a closed port
      return StopServing([&daemon] { return daemon.Shutdown(); });
    }
    LogInfo("move", "this controller stops serving, because its cluster has ended or is replaced");
    std::optional<MemberFacts> last_facts;
    if (!daemon.Shutdown(&last_facts)) {
      LogError("move", "the node did not stop in time; start this controller again");
      std::_Exit(kExitStorageFailed);  // its threads still run
    }
    kraft_->UpdateUsage(last_facts);
    const absl::Status status =
        facts->final_image == nullptr ? absl::OkStatus() : kraft_->HandBack(facts->final_image);
    return status.ok() ? std::nullopt : std::optional(FailWith(DirectoryExitCode(status), status));
  }

  const ServerConfig& config_;
  const std::shared_ptr<rpc::Security> security_;
  const SignalWaiter& signals_;
  std::optional<PortKeeper> ports_;
  std::unique_ptr<KraftController> kraft_;  // null unless it runs in KRaft's directory
};

}  // namespace

int RunController(LoadedConfig& settings, const kafka::ControllerFile* kafka_file,
                  const std::string& greeting) {
  ServerConfig& config = settings.config;
  SignalWaiter signals(StopLimitOf(config));
  PrepareProcess(config);
  config = WithFreePorts(config);
  config.as_told = DescribeConfig(settings);
  const auto security = rpc::Security::Open(SecurityOptionsOf(config));
  if (!security.ok()) {
    return FailWith(kExitUsage, security.status());
  }
  signals.OnHangup([&security] { (*security)->Reload(); });
  WarnIfOpen(config);
  return LifeCycle(config, *security, signals).Run(kafka_file, greeting);
}

}  // namespace kvorum
