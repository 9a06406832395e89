#include "server/cmd/kafka_start.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdlib>
#include <memory>
#include <optional>
#include <utility>

#include "client/flags/import_report.h"
#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/base/status_macros.h"
#include "server/cmd/life_cycle.h"
#include "server/cmd/print.h"
#include "server/cmd/process.h"
#include "server/daemon/daemon.h"
#include "server/daemon/service_manager.h"
#include "server/kafka/check/preflight.h"
#include "server/kafka/kraft_files/import.h"
#include "server/kafka/take_over/kraft_controller.h"
#include "server/runtime/clock.h"

namespace kvorum {

namespace {

absl::StatusOr<ControllerParts> OpenForStart(const kafka::ControllerFile& file, bool until_kraft) {
  const LongStart importing;
  KVORUM_ASSIGN_OR_RETURN(OwnDirectory own, OpenOwnDirectory(file));
  KVORUM_ASSIGN_OR_RETURN(auto admission, KraftAdmission::Open(file, own.imported.image.get()));
  KVORUM_ASSIGN_OR_RETURN(const std::shared_ptr<KraftController> controller,
                          OpenAfterPreflight(file, std::move(own), std::move(admission)));
  KVORUM_RETURN_IF_ERROR(controller->CheckMayWait());
  if (until_kraft) {
    controller->ExitWhenKraftLeads();
  } else if (std::getenv(kEnabledVariable) != nullptr) {  // NOLINT(concurrency-mt-unsafe)
    controller->set_enabling_variable(kEnabledVariable);
  }
  return ControllerParts{controller->security(), [controller] { return controller; }};
}

}  // namespace

absl::StatusOr<kafka::ControllerFile> LoadForProcess(const KafkaFileOptions& options) {
  KVORUM_ASSIGN_OR_RETURN(kafka::ControllerFile file,
                          kafka::LoadControllerFile(options.path, options.overrides));
  KVORUM_RETURN_IF_ERROR(KraftAdmission::LimitProcess(file));
  return file;
}

int KafkaCheck(const KafkaFileOptions& options) {
  const auto file = LoadForProcess(options);
  if (!file.ok()) {
    return FailWith(kExitUsage, file.status());
  }
  ServerConfig quiet = file->settings.config;
  quiet.log_level = LogLevel::kWarning;
  PrepareProcess(quiet);
  kafka::ImportResult imported =
      kafka::ImportOwnDirectory(*file, /*is_check=*/true, ReadClock().wall_ms);
  const auto admission = KraftAdmission::Open(*file, imported.image.get());
  if (!admission.ok()) {
    return FailWith(kExitUsage, admission.status());
  }
  RunPreflight(*file, **admission, {.is_check = true, .broker_files = options.broker_files},
               imported);
  const v1::KafkaImportReport& report = imported.report;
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
  absl::StatusOr<kafka::ControllerFile> file = LoadForProcess(options);
  if (!file.ok()) {
    return FailWith(kExitUsage, file.status());
  }
  StartLog(file->settings);
  return RunController(file->settings, [&](const ServerConfig& /*config*/) {
    return OpenForStart(*file, options.until_kraft);
  });
}

int KafkaRelease(const KafkaFileOptions& options) {
  const auto file = LoadForProcess(options);
  if (!file.ok()) {
    return FailWith(kExitUsage, file.status());
  }
  PrepareProcess(file->settings.config);
  absl::StatusOr<OwnDirectory> own = OpenOwnDirectory(*file);
  auto admission = KraftAdmission::Open(*file, own.ok() ? own->imported.image.get() : nullptr);
  if (!admission.ok()) {
    return FailWith(kExitUsage, admission.status());
  }
  const auto controller =
      own.ok() ? OpenAfterPreflight(*file, *std::move(own), *std::move(admission)) : own.status();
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
