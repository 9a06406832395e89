#pragma once

#include <chrono>
#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "server/cmd/signal_waiter.h"
#include "server/config/config_loader.h"
#include "storage/datadir/meta_properties.h"

// The steps that all commands which run a controller have in common. Main thread only.
namespace kvorum {

// Selects the log format, and logs the warnings about the settings.
void StartLog(const LoadedConfig& loaded);

// Raises the limit on descriptors, and sets up the libraries and the log level.
void PrepareProcess(const ServerConfig& config);

// Logs a warning if other machines can use the controller without authentication.
void WarnIfOpen(const ServerConfig& config);

// Prints a line to stdout. It is dropped if the pipe is full, and errors are ignored, so that a
// daemon does not depend on a reader.
void PrintLine(const std::string& line);

// Prints `line`, and tells the service manager that the start is complete. A waiting controller
// does so too, because the service manager may start the other controllers only afterwards.
void Announce(const std::string& line);

// Returns the identity of the data directory. If `config` has no bootstrap servers, it gets those
// that were stored when the controller joined.
absl::StatusOr<MetaProperties> Identify(ServerConfig& config);

// Returns the time to hand over leadership, and then to close the listeners and the storage.
std::chrono::seconds StopLimitOf(const ServerConfig& config);

inline bool IsStopSignal(int signal) { return signal == SIGTERM || signal == SIGINT; }

// Prints the error, and returns `exit_code`.
int FailWith(int exit_code, const absl::Status& status);
// Prints the error, and returns the exit code for invalid settings or for an unusable directory.
int FailToStart(const absl::Status& status);

// The main thread's loop. It calls `step` after each signal, and after the delay that `step` has
// returned. Returns true after a stop signal, or false once `step` returns nullopt.
using MainStep = std::function<std::optional<Duration>()>;
bool WaitForStop(
    const ServerConfig& config, const SignalWaiter& signals, const std::function<void()>& log_state,
    const MainStep& step = [] { return Duration::max(); });

// Calls `shut_down` and returns the exit code. It ends the process if `shut_down` returns false.
int StopServing(const std::function<bool()>& shut_down);

}  // namespace kvorum
