#include "client/cli/json_error.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <tuple>

#include "client/common/text/utf8.h"

namespace kvorum::client::cli {
namespace {

// Truncates an error message. Both JSON libraries quote the input, which can be megabytes long.
std::string ShortCause(std::string_view cause) {
  constexpr size_t kMaxCauseBytes = 200;
  const std::string_view beginning = CutText(cause, kMaxCauseBytes);
  return fmt::format("{}{}", beginning, beginning.size() < cause.size() ? "..." : "");
}

// Returns the first syntax error in `json`. Parsed values are discarded, as the file may be large.
std::optional<std::string> FindJsonSyntaxError(std::string_view json) {
  try {
    std::ignore = nlohmann::json::parse(json, [](auto&&...) { return false; });
    return std::nullopt;
  } catch (const nlohmann::json::exception& error) {
    return ExplainJsonError(error);
  }
}

}  // namespace

std::string ExplainJsonError(const std::exception& error) {
  // "[json.exception.parse_error.101] parse error at line 1, column 2: ...; last read: '...'"
  std::string_view cause = error.what();
  for (const std::string_view preamble : {"] ", "parse error at "}) {
    if (const size_t found = cause.find(preamble); found != std::string_view::npos) {
      cause.remove_prefix(found + preamble.size());
    }
  }
  return ShortCause(cause.substr(0, cause.find("; last read: ")));
}

std::string ExplainJsonError(const std::string& cause, std::string_view json) {
  // Protobuf reports a syntax error as an excerpt with a caret and no line number. It also accepts
  // non-standard JSON (single quotes, trailing commas), so the strict parser runs only after
  // protobuf has found a syntax error.
  if (cause.ends_with('^')) {
    return FindJsonSyntaxError(json).value_or(ShortCause(cause.substr(0, cause.find('\n'))));
  }
  return ShortCause(cause) + (cause.ends_with("TYPE_BYTES") ? "; bytes are written in base64" : "");
}

}  // namespace kvorum::client::cli
