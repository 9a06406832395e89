#include "server/base/log.h"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <iterator>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <system_error>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "server/base/log_output.h"
#include "server/base/log_queue.h"

namespace kvorum {
namespace {

spdlog::level::level_enum ToSpdlog(LogLevel level) {
  switch (level) {
    case LogLevel::kTrace:
      return spdlog::level::trace;
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarning:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
  }
  return spdlog::level::err;
}

std::string_view Name(LogLevel level) {
  switch (level) {
    case LogLevel::kTrace:
      return "TRACE";
    case LogLevel::kDebug:
      return "DEBUG";
    case LogLevel::kInfo:
      return "INFO";
    case LogLevel::kWarning:
      return "WARN";
    case LogLevel::kError:
      return "ERROR";
  }
  return "ERROR";
}

constexpr char kTextPattern[] = "%Y-%m-%dT%H:%M:%S.%eZ %v";

// Converts a text line, "TIME LEVEL COMPONENT MESSAGE", to a JSON object.
class JsonLogFormatter final : public spdlog::formatter {
 public:
  void format(const spdlog::details::log_msg& message, spdlog::memory_buf_t& out) override {
    spdlog::memory_buf_t text;
    text_.format(message, text);
    const std::vector<std::string> parts =
        absl::StrSplit(std::string(text.data(), text.size()), absl::MaxSplits(' ', 3));
    const nlohmann::ordered_json json = {
        {"time", parts[0]}, {"level", parts[1]}, {"component", parts[2]}, {"message", parts[3]}};
    const std::string line = json.dump(-1, ' ', /*ensure_ascii=*/true,
                                       nlohmann::ordered_json::error_handler_t::replace) +
                             "\n";
    out.append(line.data(), line.data() + line.size());
  }
  std::unique_ptr<spdlog::formatter> clone() const override {
    return std::make_unique<JsonLogFormatter>();
  }

 private:
  spdlog::pattern_formatter text_{kTextPattern, spdlog::pattern_time_type::utc, /*eol=*/""};
};

std::atomic<bool> is_json_log = false;

constexpr size_t kRecentLines = 5'000;
constexpr size_t kQueuedLines = 4'096;
constexpr std::chrono::seconds kFlushLimit{1};

// Passes lines to its queue, or writes them itself until it has one.
class StandardErrorSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  // The queue is never destroyed, because its thread may be waiting for the reader.
  void StartQueue(const std::string& thread_name) {
    queue_ = new LogQueue(STDERR_FILENO, kQueuedLines, thread_name);
  }

  void Write(std::string_view text) {
    if (LogQueue* queue = queue_) {
      queue->Push(text);
    } else {
      WriteLogText(STDERR_FILENO, text);
    }
  }

  void FlushUntil(std::chrono::steady_clock::time_point deadline) {
    if (LogQueue* queue = queue_) {
      queue->Flush(deadline);
    }
  }

  int64_t dropped_count() {
    LogQueue* queue = queue_;
    return queue == nullptr ? 0 : queue->dropped_count();
  }

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    spdlog::memory_buf_t line;
    formatter_->format(message, line);
    Write({line.data(), line.size()});
  }
  void flush_() override {}

  std::atomic<LogQueue*> queue_ = nullptr;
};

struct Loggers {
  Loggers() {
    for (spdlog::logger* logger : {&audit, &other}) {
      logger->set_pattern(kTextPattern, spdlog::pattern_time_type::utc);
    }
  }

  std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt> recent =
      std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(kRecentLines);
  std::shared_ptr<StandardErrorSink> audit_sink = std::make_shared<StandardErrorSink>();
  std::shared_ptr<StandardErrorSink> other_sink = std::make_shared<StandardErrorSink>();
  spdlog::logger audit{"audit", {audit_sink, recent}};
  spdlog::logger other{"other", {other_sink, recent}};
};

Loggers& TheLoggers() {
  static auto* const loggers = new Loggers;  // never destroyed, because threads log during the exit
  return *loggers;
}

}  // namespace

void LogLine(LogLevel level, std::string_view component, std::string_view message) {
  TheLoggers().other.log(ToSpdlog(level), "{} {} {}", Name(level), component, message);
}

void LogAuditedChange(std::string_view message) {
  TheLoggers().audit.info("{} audit {}", Name(LogLevel::kInfo), message);
}

void WriteToLog(std::string_view text) { TheLoggers().other_sink->Write(text); }

void StartLogQueues() {
  std::atexit(FlushLog);
  try {
    TheLoggers().other_sink->StartQueue("kv-log");
    TheLoggers().audit_sink->StartQueue("kv-audit");
  } catch (const std::system_error& error) {
    LogError("node", "cannot start a thread for the log ({}); raise the controller's task limit",
             error.what());
  }
}

void FlushLog() {
  const auto deadline = std::chrono::steady_clock::now() + kFlushLimit;
  TheLoggers().audit_sink->FlushUntil(deadline);
  TheLoggers().other_sink->FlushUntil(deadline);
}

void ExitNow(int exit_code) {
  FlushLog();
  std::_Exit(exit_code);
}

DroppedLogLines CountDroppedLogLines() {
  return {.audit = TheLoggers().audit_sink->dropped_count(),
          .other = TheLoggers().other_sink->dropped_count()};
}

void UseJsonLog() {
  TheLoggers().audit_sink->set_formatter(std::make_unique<JsonLogFormatter>());
  TheLoggers().other_sink->set_formatter(std::make_unique<JsonLogFormatter>());
  is_json_log = true;
}

bool IsJsonLog() { return is_json_log; }

void SetLogLevel(LogLevel level) {
  TheLoggers().audit.set_level(ToSpdlog(level));
  TheLoggers().other.set_level(ToSpdlog(level));
}

bool IsLogEnabled(LogLevel level) { return TheLoggers().other.should_log(ToSpdlog(level)); }

std::string RecentLog(size_t max_bytes) {
  const std::vector<std::string> lines = TheLoggers().recent->last_formatted();
  auto first = lines.end();
  size_t size = 0;
  while (first != lines.begin() && size + std::prev(first)->size() <= max_bytes) {
    size += (--first)->size();
  }
  return absl::StrJoin(first, lines.end(), "");
}

}  // namespace kvorum
