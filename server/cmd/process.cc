#include "server/cmd/process.h"

#include <poll.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>

#include "client/flags/version.h"
#include "server/admin/security_report.h"
#include "server/base/errors.h"
#include "server/base/exit_codes.h"
#include "server/base/log.h"
#include "server/base/log_output.h"
#include "server/base/refusal_causes.h"
#include "server/bootstrap/join.h"
#include "server/cmd/print.h"
#include "server/daemon/daemon.h"
#include "server/daemon/service_manager.h"
#include "server/rpc/compat/library_setup.h"

namespace kvorum {
namespace {

// The usual soft limit of 1,024 is too low for the connections.
void RaiseDescriptorLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
  }
}

}  // namespace

void StartLog(const LoadedConfig& loaded) {
  if (loaded.config.logs_json) {
    UseJsonLog();
  }
  for (const std::string& warning : loaded.warnings) {
    LogWarning("config", "{}", warning);
  }
}

void PrepareProcess(const ServerConfig& config) {
  RaiseDescriptorLimit();
  rpc::SetUpLibraries();
  SetLogLevel(config.log_level);
  if (!client::cli::kIsOptimizedBuild) {
    LogInfo("node", "this is an unoptimized build; use the release preset in production");
  }
}

void WarnIfOpen(const ServerConfig& config) {
  if (const std::string warning = OpenDoorWarning(config); !warning.empty()) {
    LogWarning("tls", "{}", warning);
  }
}

absl::StatusOr<MetaProperties> Identify(ServerConfig& config) {
  if (config.quorum_bootstrap_servers.empty()) {
    config.quorum_bootstrap_servers = ReadToldServers(config.data_dir);
  }
  return ReadIdentity(config);
}

void PrintLine(const std::string& line) {
  FlushLog();  // both often go to one pipe, and the line must follow the log's earlier lines
  if (pollfd out{.fd = STDOUT_FILENO, .events = POLLOUT, .revents = 0}; ::poll(&out, 1, 0) > 0) {
    [[maybe_unused]] const ssize_t written =
        ::write(STDOUT_FILENO, (line + "\n").data(), line.size() + 1);
  }
}

void Announce(const std::string& line) {
  PrintLine(line);
  TellServiceManager("READY=1\nSTATUS=" + line);
}

std::chrono::seconds StopLimitOf(const ServerConfig& config) {
  return std::chrono::ceil<std::chrono::seconds>(config.shutdown_timeout) +
         std::chrono::seconds(10);
}

int FailWith(int exit_code, const absl::Status& status) {
  PrintError(exit_code == kExitBadDirectory ? WithCause(RefusalCause::kOther, MessageOf(status))
                                            : MessageOf(status));
  return exit_code;
}

int FailToStart(const absl::Status& status) {
  return FailWith(absl::IsInvalidArgument(status) ? kExitUsage : DirectoryExitCode(status), status);
}

bool WaitForStop(const ServerConfig& config, const SignalWaiter& signals,
                 const std::function<void()>& log_state, const MainStep& step) {
  constexpr Duration kWarningInterval = std::chrono::hours(24);
  auto last_warning = std::chrono::steady_clock::now();
  while (const std::optional<Duration> delay = step()) {
    const int signal = signals.WaitFor(
        std::chrono::ceil<std::chrono::milliseconds>(std::min(*delay, kWarningInterval)));
    if (IsStopSignal(signal)) {
      return true;
    }
    if (signal == SIGUSR1) {
      log_state();
    }
    if (const auto now = std::chrono::steady_clock::now(); now >= last_warning + kWarningInterval) {
      last_warning = now;
      WarnIfOpen(config);
    }
  }
  return false;
}

int StopServing(const std::function<bool()>& shut_down) {
  TellServiceManager("STOPPING=1");
  LogInfo("node", "stopping; a second signal stops at once");
  SignalWaiter::Release();
  if (!shut_down()) {
    LogWarning("node", "the graceful shutdown took too long; exiting now");
    ExitNow(kExitOk);  // as safe as a crash: everything acknowledged is on disk
  }
  LogInfo("node", "stopped");
  return kExitOk;
}

}  // namespace kvorum
