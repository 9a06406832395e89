#include "server/base/log.h"

#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/ringbuffer_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <atomic>
#include <iterator>
#include <memory>
#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "server/base/log_format.h"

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

const std::shared_ptr<spdlog::sinks::ringbuffer_sink_mt>& RecentLines() {
  static const auto ring = std::make_shared<spdlog::sinks::ringbuffer_sink_mt>(kRecentLines);
  return ring;
}

spdlog::logger& Logger() {
  static const std::shared_ptr<spdlog::logger> logger = [] {
    const spdlog::sinks_init_list sinks = {std::make_shared<spdlog::sinks::stderr_sink_mt>(),
                                           RecentLines()};
    auto made = std::make_shared<spdlog::logger>("kvorum", sinks);
    made->set_formatter(
        std::make_unique<spdlog::pattern_formatter>(kTextPattern, spdlog::pattern_time_type::utc));
    made->flush_on(spdlog::level::info);
    return made;
  }();
  return *logger;
}

}  // namespace

void LogLine(LogLevel level, std::string_view component, std::string_view message) {
  Logger().log(ToSpdlog(level), "{} {} {}", Name(level), component, message);
}

void UseJsonLog() {
  Logger().sinks().front()->set_formatter(std::make_unique<JsonLogFormatter>());
  is_json_log = true;
}

bool IsJsonLog() { return is_json_log; }

void SetLogLevel(LogLevel level) { Logger().set_level(ToSpdlog(level)); }

bool IsLogEnabled(LogLevel level) { return Logger().should_log(ToSpdlog(level)); }

std::string RecentLog(size_t max_bytes) {
  const std::vector<std::string> lines = RecentLines()->last_formatted();
  auto first = lines.end();
  size_t size = 0;
  while (first != lines.begin() && size + std::prev(first)->size() <= max_bytes) {
    size += (--first)->size();
  }
  return absl::StrJoin(first, lines.end(), "");
}

}  // namespace kvorum
