#include "server/cmd/probe.h"

#include <fmt/format.h>

#include <chrono>

#include "absl/strings/ascii.h"
#include "server/base/exit_codes.h"
#include "server/cmd/print.h"
#include "server/cmd/signal_waiter.h"
#include "server/net/http/client.h"

namespace kvorum {
namespace {

// Long enough for a busy machine, and shorter than the timeout of the probe that runs this process.
constexpr std::chrono::seconds kAnswerTimeout{4};
constexpr std::chrono::milliseconds kProbeInterval{500};

constexpr unsigned kHttpOk = 200;
constexpr unsigned kHttpUnavailable = 503;

int Fail(const std::string& message) {
  PrintError(message);
  return kExitUnwell;
}

// Repeats the request while its status is 503, or until a signal arrives. Returns the last result.
absl::StatusOr<http::Reply> GetUntilAvailable(const HostPort& listener, const std::string& path) {
  const SignalWaiter signals(kAnswerTimeout);
  std::string shown;
  while (true) {
    absl::StatusOr<http::Reply> answer =
        http::Get(listener.host, listener.port, path, kAnswerTimeout);
    if (!answer.ok() || answer->status != kHttpUnavailable ||
        signals.WaitFor(kProbeInterval) != 0) {
      return answer;
    }
    if (answer->body != shown) {
      shown = answer->body;
      PrintError("waiting: " + std::string(absl::StripTrailingAsciiWhitespace(shown)));
    }
  }
}

}  // namespace

int Probe(const LoadedConfig& loaded, const ProbeOptions& options) {
  if (!loaded.config.http_listener.has_value()) {
    return Fail("http-listener is off, so the controller cannot be checked; set http-listener");
  }
  HostPort listener = *loaded.config.http_listener;
  if (listener.is_wildcard()) {
    listener.host = "127.0.0.1";  // a wildcard includes loopback, in either address family
  }
  const std::string path = fmt::format("/{}z", options.question);
  const absl::StatusOr<http::Reply> answer =
      options.waits ? GetUntilAvailable(listener, path)
                    : http::Get(listener.host, listener.port, path, kAnswerTimeout);
  if (!answer.ok()) {
    return Fail(fmt::format("no answer from the http-listener {}: {}", listener.ToString(),
                            std::string(answer.status().message())));
  }
  Print("{}\n", std::string(absl::StripTrailingAsciiWhitespace(answer->body)));
  return answer->status == kHttpOk ? kExitOk : kExitUnwell;
}

}  // namespace kvorum
