#include "server/cmd/kafka_start.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdlib>
#include <memory>
#include <optional>
#include <utility>

#include "client/flags/import_report.h"
#include "server/admin/security_report.h"
#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/bootstrap/kraft_controller.h"
#include "server/cmd/print.h"
#include "server/cmd/process.h"
#include "server/daemon/daemon.h"
#include "server/daemon/service_manager.h"
#include "server/kafka/migration/import.h"
#include "server/runtime/clock.h"

namespace kvorum {
namespace {

constexpr std::chrono::milliseconds kMoveStepInterval{10};
constexpr std::chrono::milliseconds kMemberCheckInterval{200};

int FailWith(int exit_code, const absl::Status& status) {
  PrintError(MessageOf(status));
  return exit_code;
}

// One process of `kvorumd kafka start`, which alternates between waiting and being a member. Its
// functions return the exit code if the process must end.
class KraftProcess {
 public:
  KraftProcess(const ServerConfig& config, std::shared_ptr<rpc::Security> security,
               KraftController& controller, const SignalWaiter& signals)
      : config_(config),
        security_(std::move(security)),
        controller_(controller),
        signals_(signals) {}

  int Run() {
    for (bool must_wait = !controller_.may_serve();; must_wait = !must_wait) {
      if (const std::optional<int> exit_code = must_wait ? WaitForMove() : Serve()) {
        return *exit_code;
      }
    }
  }

 private:
  std::optional<int> WaitForMove() {
    if (const absl::Status status = controller_.Listen(); !status.ok()) {
      return FailWith(kExitPortTaken, status);
    }
    if (!controller_.agreement().is_disabled()) {
      if (const absl::Status status = controller_.CheckOwnLogin(); !status.ok()) {
        return FailWith(kExitUsage, status);
      }
    }
    Announce("kvorumd waiting " + ListenersText(config_, NodeId(config_.node_id.value_or(-1))));
    do {
      if (const int signal = signals_.WaitFor(kMoveStepInterval); IsStopSignal(signal)) {
        return kExitOk;
      }
      controller_.Step();
    } while (!controller_.may_serve());
    controller_.StopListening();
    return std::nullopt;
  }

  std::optional<int> Serve() {
    ServerConfig config = config_;
    const absl::StatusOr<MetaProperties> properties = Identify(config);
    if (!properties.ok()) {
      return FailWith(kExitBadDirectory, properties.status());
    }
    const Daemon::StartResult started = [&] {
      const LongStart verifying;
      return Daemon::Start(config, *properties, security_, &controller_);
    }();
    if (started.daemon == nullptr) {
      return FailWith(started.exit_code, started.status);
    }
    Daemon& daemon = *started.daemon;
    Announce("kvorumd ready " + daemon.Describe());
    std::shared_ptr<const MetadataImage> final_image;
    for (bool has_ended = false; !has_ended;) {
      if (const int signal = signals_.WaitFor(kMemberCheckInterval); IsStopSignal(signal)) {
        return StopServing([&daemon] { return daemon.Shutdown(); });
      } else if (signal != 0) {
        daemon.LogState();
      }
      if (const std::optional<Daemon::MoveFacts> facts = daemon.ReadMoveFacts()) {
        final_image = facts->final_image;
        has_ended =
            final_image != nullptr || controller_.HasEnded(daemon.is_ready(), facts->is_unused);
      }
    }
    LogInfo("move", "this controller stops serving, because of a hand-back or a recovery");
    if (!daemon.Shutdown()) {
      LogError("move", "the node did not stop in time; start this controller again");
      std::_Exit(kExitStorageFailed);  // its threads still run
    }
    if (const absl::Status status =
            final_image == nullptr ? absl::OkStatus() : controller_.HandBack(final_image);
        !status.ok()) {
      return FailWith(DirectoryExitCode(status), status);
    }
    return std::nullopt;
  }

  const ServerConfig& config_;
  const std::shared_ptr<rpc::Security> security_;
  KraftController& controller_;
  const SignalWaiter& signals_;
};

}  // namespace

int KafkaCheck(const KafkaFileOptions& options) {
  const auto file = kafka::LoadControllerFile(options.path, options.overrides);
  if (!file.ok()) {
    return FailWith(kExitUsage, file.status());
  }
  if (const auto security = rpc::Security::Open(SecurityOptionsOf(file->settings.config));
      !security.ok()) {
    return FailWith(kExitUsage, security.status());
  }
  const v1::KafkaImportReport report =
      kafka::ImportOwnDirectory(*file, /*is_check=*/true, ReadClock().wall_ms).report;
  if (options.json) {
    PrintJsonLine(report);
  } else {
    Write(client::cli::ImportReportText(report));
    Write(report.obstacles().empty() ? "This controller can start as Kvorum.\n"
                                     : "This controller cannot start as Kvorum yet.\n");
  }
  return report.obstacles().empty() ? kExitOk : kExitUnwell;
}

int KafkaStart(const KafkaFileOptions& options) {
  absl::StatusOr<kafka::ControllerFile> file =
      kafka::LoadControllerFile(options.path, options.overrides);
  if (!file.ok()) {
    return FailWith(kExitUsage, file.status());
  }
  StartLog(file->settings);
  ServerConfig& config = file->settings.config;
  SignalWaiter signals(StopLimitOf(config));
  PrepareProcess(config);
  config.as_told = DescribeConfig(file->settings);
  const auto security = rpc::Security::Open(SecurityOptionsOf(config));
  if (!security.ok()) {
    return FailWith(kExitUsage, security.status());
  }
  signals.OnHangup([&security] { (*security)->Reload(); });
  WarnIfOpen(config);
  const auto controller = [&] {
    const LongStart importing;
    return KraftController::Open(*file, *security);
  }();
  if (const absl::Status status =
          controller.ok() ? (*controller)->CheckMayWait() : controller.status();
      !status.ok()) {
    return FailWith(DirectoryExitCode(status), status);
  }
  const int exit_code = KraftProcess(config, *security, **controller, signals).Run();
  (*controller)->StopListening();
  return exit_code;
}

int KafkaRelease(const KafkaFileOptions& options) {
  const auto file = kafka::LoadControllerFile(options.path, options.overrides);
  if (!file.ok()) {
    return FailWith(kExitUsage, file.status());
  }
  PrepareProcess(file->settings.config);
  const auto security = rpc::Security::Open(SecurityOptionsOf(file->settings.config));
  if (!security.ok()) {
    return FailWith(kExitUsage, security.status());
  }
  const auto controller = KraftController::Open(*file, *security);
  absl::Status status = controller.status();
  if (status.ok() && (*controller)->agreement().is_disabled()) {
    status = (*controller)->Release();
  }
  if (!status.ok()) {
    return FailWith(DirectoryExitCode(status), status);
  }
  Print("KRaft can start from {}.\n", file->metadata_dir);
  return kExitOk;
}

}  // namespace kvorum
