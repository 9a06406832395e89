#include "server/rpc/compat/library_setup.h"

#include <google/protobuf/stubs/common.h>
#include <grpc/support/log.h>

#include <atomic>
#include <chrono>
#include <string>
#include <string_view>

#include "absl/synchronization/mutex.h"
#include "server/base/log.h"
#include "server/rpc/compat/polling_threads.h"

// Protobuf from version 22 and gRPC from 1.65 log through Abseil.
#define KVORUM_PROTOBUF_HAS_LOG_HOOK (GOOGLE_PROTOBUF_VERSION < 4022000)
#define KVORUM_GRPC_HAS_LOG_HOOK (GRPC_CPP_VERSION_MAJOR == 1 && GRPC_CPP_VERSION_MINOR < 65)
#if KVORUM_PROTOBUF_HAS_LOG_HOOK
#include <google/protobuf/stubs/logging.h>
#else
#include "absl/log/globals.h"
#include "absl/log/initialize.h"
#include "absl/log/log_sink.h"
#include "absl/log/log_sink_registry.h"
#endif

namespace kvorum::rpc {
namespace {

constexpr int kMaxLinesPerSecond = 5;

// True for the first few calls of each second. Any thread.
bool MayLog() {
  static std::atomic<int64_t> second{0};
  static std::atomic<int> lines{0};
  const int64_t now = std::chrono::duration_cast<std::chrono::seconds>(
                          std::chrono::steady_clock::now().time_since_epoch())
                          .count();
  if (second.exchange(now, std::memory_order_relaxed) != now) {
    lines.store(0, std::memory_order_relaxed);
  }
  return lines.fetch_add(1, std::memory_order_relaxed) < kMaxLinesPerSecond;
}

std::atomic<int64_t> handshake_failures{0};

// Counts `message` if it tells of a handshake that failed, and passes it on once a minute at most:
// one client that goes on trying must not fill the log.
bool NoteHandshake(std::string_view message) {
  constexpr std::string_view kHandshake = "Handshake failed";
  if (message.find(kHandshake) == std::string_view::npos) {
    return false;
  }
  static std::atomic<int64_t> minute{-1};
  const int64_t count = ++handshake_failures;
  const int64_t now = std::chrono::duration_cast<std::chrono::minutes>(
                          std::chrono::steady_clock::now().time_since_epoch())
                          .count();
  if (minute.exchange(now, std::memory_order_relaxed) != now) {
    LogWarning("tls", "{} ({} since startup). Run `kvorumctl tls check` to find the cause", message,
               count);
  }
  return true;
}

void LogGrpcLine(std::string_view message, bool is_error) {
  if (NoteHandshake(message)) {
    return;
  }
  const LogLevel level = is_error ? LogLevel::kWarning : LogLevel::kDebug;
  if (IsLogEnabled(level) && MayLog()) {
    LogLine(level, "grpc", message);
  }
}

#if KVORUM_GRPC_HAS_LOG_HOOK
void OnGrpcLine(gpr_log_func_args* line) {
  LogGrpcLine(line->message, line->severity == GPR_LOG_SEVERITY_ERROR);
}
#endif

#if KVORUM_PROTOBUF_HAS_LOG_HOOK
void OnProtobufLine(google::protobuf::LogLevel, const char*, int, const std::string& message) {
  // Malformed messages of clients, answered by gRPC.
  if (IsLogEnabled(LogLevel::kDebug) && MayLog()) {
    LogLine(LogLevel::kDebug, "protobuf", message);
  }
}
#else
class AbseilSink final : public absl::LogSink {
 public:
  void Send(const absl::LogEntry& line) override {
    // Protobuf's errors are about malformed messages of clients, which gRPC answers.
    const bool is_protobuf = line.source_filename().find("protobuf") != std::string_view::npos;
    LogGrpcLine(line.text_message(),
                !is_protobuf && line.log_severity() >= absl::LogSeverity::kError);
  }
};
#endif

}  // namespace

int64_t TlsHandshakeFailures() { return handshake_failures; }

void SetUpLibraries() {
  SelectPollingThreads();
  // What they have to say goes to our log instead of stderr, at most a few lines a second: much of
  // it is provoked by what strangers send.
#if KVORUM_GRPC_HAS_LOG_HOOK
  gpr_set_log_function(&OnGrpcLine);
#endif
#if KVORUM_PROTOBUF_HAS_LOG_HOOK
  google::protobuf::SetLogHandler(&OnProtobufLine);
#else
  [[maybe_unused]] static const AbseilSink* const sink = [] {
    absl::InitializeLog();
    absl::SetStderrThreshold(absl::LogSeverityAtLeast::kFatal);
    auto* created = new AbseilSink;
    absl::AddLogSink(created);
    return created;
  }();
#endif
  // Debian's Abseil is built with assertions on, and then every absl::Mutex, of which gRPC takes
  // dozens per call, keeps a graph of who holds what.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

}  // namespace kvorum::rpc
